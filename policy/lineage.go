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
	// Training is set after [Abilities.Train].
	Training *Training
}

// Training says which processes have the present weights of a trainer. Only a policy can read a proof.
type Training struct {
	// Update is different for each update, and empty before the first.
	Update string
	// Loaded says that the policy has loaded the weights itself, so that only its own servers have them.
	Loaded bool
	// Proofs has each server of the policy by its URL. The proof is empty if it lacks the weights.
	Proofs map[string]string
	// Everyone takes the place of each proof that is empty or missing. It is set only before the first update.
	Everyone string
	// KeepPictures has the URLs of the servers that may still have pictures which older weights have encoded.
	KeepPictures []string `json:",omitempty"`
	// Adapter is the name of the last [Abilities.SetAdapter]. It is empty if there was none.
	Adapter string `json:",omitempty"`
}

// Labelled identifies weights by what the servers call them, and by the logprobs of a fixed text.
// Both can be empty.
type Labelled struct {
	Label    string
	Logprobs Logprobs
}
