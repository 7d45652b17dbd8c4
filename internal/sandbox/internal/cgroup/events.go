package cgroup

import (
	"path/filepath"

	"focus/internal/host/hostlimit"
)

// events returns the name of the file that counts the kills for memory.
func (g Group) events() string {
	if g.Unified {
		return "memory.events"
	}
	return "memory.oom_control"
}

// Kills counts the processes of the group that the kernel has ended for a lack of memory at any level.
func (g Group) Kills() int64 {
	n, _ := hostlimit.Number(filepath.Join(g.Memory, g.events()), "oom_kill") // 0 once the group is removed
	return n
}

// FailedForks counts the processes and threads of the group that could not start. Depending on the kernel,
// it includes those for which a group above had the limit.
func (g Group) FailedForks() int64 {
	n, _ := hostlimit.Number(filepath.Join(g.Processes, "pids.events"), "max")
	return n
}

// HitOwnProcessLimit reports whether the group has had as many processes as it allows.
func (g Group) HitOwnProcessLimit() bool {
	peak, found := hostlimit.Number(filepath.Join(g.Processes, "pids.peak"), "")
	if !found { // before Linux 6.1
		peak, _ = hostlimit.Number(filepath.Join(g.Processes, "pids.current"), "")
	}
	return peak >= hostlimit.LimitIn(g.Processes, "pids.max", "")
}
