package tally

// Trainer says how the time of a training was shared between the job and its trainer, in seconds. It leaves out
// evaluations, and the time before the first request for rollouts.
type Trainer struct {
	Total float64
	// Waited is the time in which the trainer waited for groups. In Idle it did not, and no rollout ran. Loading is the
	// part of Idle in which the policy loaded the trainer's checkpoint.
	Waited, Idle, Loading float64
	// Ahead says that the job plays groups before the trainer asks for them.
	Ahead bool
}

// maxWait is the share of its time that a trainer may wait and still be the bound. Faster rollouts could gain no more.
const maxWait = 0.1

// Behind reports whether the job plays ahead, and has its batches ready when the trainer asks.
func (t Trainer) Behind() bool { return t.Ahead && t.Total > 0 && t.Waited <= maxWait*t.Total }

// Bound returns the trainer as the bound, or zero if the job is the slower one.
func (t Trainer) Bound() Bound {
	switch {
	case !t.Behind() && t.Idle <= t.Total/2:
		return Bound{}
	case t.Loading > t.Total/2:
		remedy := Change("write them to a faster disk, update less often, or send them yourself within", "paused", "")
		return Bound{"trainer", "its checkpoints were loaded", t.Loading / t.Total, remedy}
	case t.Behind():
		remedy := Change("more servers gain nothing; make its step faster, or give it the GPUs of some replicas in", "policy.urls", "")
		return Bound{"trainer", "it did not have to wait for rollouts", 1 - t.Waited/t.Total, remedy}
	}
	remedy := Change("make its step faster, or let more rollouts run during the step: raise", "max_staleness", ", or your framework's limit on staleness")
	return Bound{"trainer", "the job waited for it and ran no rollout", t.Idle / t.Total, remedy}
}
