package rundir

// QueueName is the folder in which a run with workers keeps what is on its way to or from them.
const QueueName = ".queue"

// Worker is the state of one worker, with its counts since the owner of the run started.
type Worker struct {
	Name string `json:"name"`
	// State is joining, up, lost, left, refused (it cannot play the job) or failed. Reason explains the last two.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Tasks and InFlight are the tasks and the rollouts that it has now.
	Tasks    int   `json:"tasks"`
	InFlight int64 `json:"in_flight"`
	// Groups, Rollouts and Tokens count what the run has taken from it.
	Groups   int   `json:"groups"`
	Rollouts int   `json:"rollouts"`
	Tokens   int64 `json:"generated_tokens"`
}
