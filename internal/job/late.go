package job

import (
	"focus/env"
	"focus/internal/rundir"
	"focus/rollout"
)

// lateWarning says that time limits have shaped rollouts, because not every kind of load can be told
// from a slow call. It is empty if no tool reached one.
func lateWarning(p rundir.Progress) string {
	if p.Visible[env.CauseToolTimeout] == 0 && p.Stops[rollout.StopTimeLimit] == 0 {
		return ""
	}
	return "a tool reached its time limit, which counts as a mistake of the model. If the tool is only slow or overloaded, " +
		"raise env.limits.call_time, env.limits.episode_time or python.limit, or lower run.concurrency; see docs/failures.md"
}
