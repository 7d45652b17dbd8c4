// Package cgroup lets the kernel limit the memory and the processes of sandboxes.
//
// All groups lie below the job's own, so they stay within its limits. Version 2 gives controllers only to
// the children of a group without processes. So there, a job first moves them into a child, if they are its own
// or if systemd has delegated the group.
package cgroup

import "path/filepath"

// Group has the folder of a cgroup for each controller. The zero value is no group, and its methods do nothing.
type Group struct {
	Memory, Processes string
	// Unified says that it is of version 2, where both folders are the same.
	Unified bool
}

// Child returns a group in g. It does not make it.
func (g Group) Child(name string) Group {
	if g.Memory == "" {
		return g
	}
	return Group{filepath.Join(g.Memory, name), filepath.Join(g.Processes, name), g.Unified}
}
