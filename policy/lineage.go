package policy

// Lineage is what a policy has learned about the weights of its servers. A policy that is opened later needs it, or it
// would believe that a server which has restarted has the newest weights.
type Lineage struct {
	// First identifies the weights that the servers had when the policy first probed them, and Newest the latest
	// weights.
	First, Newest Labelled
	// Name is what the user calls the newest weights. It can be empty.
	Name string
	// Missed has, by URL, the label of each server that was down when the newest weights were loaded.
	Missed map[string]string
	// Training is set after [Backend.Train].
	Training *Training
}

// Training says which server processes have a trainer's current weights. Each is known by a proof, a text that only the
// policy can interpret.
type Training struct {
	// Update identifies the last update of the weights. It is empty before the first update.
	Update string
	// Loaded says that the policy has loaded the weights itself, so that only its own servers have them.
	Loaded bool
	// Proofs has a proof for each server of the policy, by URL. The proof is empty if the server lacks the current
	// weights.
	Proofs map[string]string
	// Everyone is the proof for each server whose entry in Proofs is empty or missing. It is set only before the first
	// update.
	Everyone string
	// KeepPictures has the URLs of the servers that may still have pictures which older weights have encoded.
	KeepPictures []string `json:",omitempty"`
	// Adapter is the name of the LoRA adapter in the last call of [Backend.SetAdapter]. It is empty if there was
	// none.
	Adapter string `json:",omitempty"`
}

// Labelled identifies weights by what the servers call them, and by the logprobs of a fixed text.
// Both can be empty.
type Labelled struct {
	Label    string
	Logprobs Logprobs
}
