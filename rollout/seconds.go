package rollout

// Seconds divides the wall time of a rollout by what the time was spent on. Each moment counts for exactly one field.
type Seconds struct {
	// Server is the time of requests to the policy.
	Server float64 `json:"server"`
	// Queue is the time that the rollout waited in focus for a free slot: in the job's concurrency, in the environment
	// or on a server.
	Queue float64 `json:"queue"`
	// Environment is the time of resets, steps and tools, and of an agent program.
	Environment float64 `json:"environment"`
	// Replay is the time in which environments were replayed or copied for branches.
	Replay float64 `json:"replay"`
	// Methods is the time of context managers, searches, value models and estimators, without their requests.
	Methods float64 `json:"methods"`
	// Reward is the time of rewards, judges and teachers.
	Reward float64 `json:"reward"`
	// Focus is the remaining time, in which the agent's loop renders prompts and parses replies.
	Focus float64 `json:"focus"`
}

// Total returns the whole wall time of the rollout, which is the sum of all fields.
func (s Seconds) Total() float64 {
	return s.Server + s.Queue + s.Environment + s.Replay + s.Methods + s.Reward + s.Focus
}
