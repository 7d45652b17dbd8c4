package policy

// Lineage is what a policy has learned about the weights of its servers. One that is opened later needs
// it, or it would take a server that has restarted for one with the newest weights.
type Lineage struct {
	// First are the weights that the probe found.
	First, Newest Labelled
	// Name is what the user calls the newest weights. It can be empty.
	Name string
	// Missed has the label of each server that was down when those were loaded, by its URL.
	Missed map[string]string
}

// Labelled identifies weights by what the servers call them, and by the logprobs of a fixed text.
// Both can be empty.
type Labelled struct {
	Label    string
	Logprobs Logprobs
}
