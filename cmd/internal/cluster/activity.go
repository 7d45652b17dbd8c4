package cluster

import "focus/internal/batch/rundir"

// Activity is what a worker does now. The zero value is a worker that waits for a coordinator.
type Activity struct {
	// Answered says that the coordinator has answered the last report, and Up that the worker has opened its job.
	Answered, Up bool
	// Progress has the rollouts in flight, their waits and the servers. Only the coordinator counts the groups.
	Progress rundir.Progress
}

// showActivity passes on what the session does, unless it plays an evaluation beside the main job.
func (s *session) showActivity(a Activity) {
	if s.Watch != nil && s.policy == nil {
		s.Watch(a)
	}
}
