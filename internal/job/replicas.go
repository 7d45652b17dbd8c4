package job

import (
	"fmt"
	"slices"

	"focus/internal/rundir"
	"focus/policy"
)

// replicaWarning names the first replica that was ejected while others work.
func replicaWarning(p rundir.Progress) string {
	down := slices.IndexFunc(p.Servers, func(s policy.Server) bool { return s.State == "down" && s.Ejections > 0 })
	if down < 0 || !slices.ContainsFunc(p.Servers, func(s policy.Server) bool { return s.State == "up" }) {
		return ""
	}
	return fmt.Sprintf("the job goes on without server %s until it works: %s", p.Servers[down].URL, p.Servers[down].Reason)
}
