package job

import (
	"slices"

	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
)

// mainOfWorkersWarning says that a reward may have read the wrong conversation of a program. A player warns of
// that itself, but on a worker the user does not see it.
func (r *running) mainOfWorkersWarning(p rundir.Progress) string {
	if len(p.Workers) == 0 || p.Gateway[tally.UncertainMain] == 0 {
		return ""
	}
	if !slices.ContainsFunc(r.live.Plan.Sources(), func(s *Plan) bool { return len(s.Config.Reward) > 0 }) {
		return ""
	}
	return "several conversations of a rollout could be the main one, which rewards read. " + tally.MainAdvice
}
