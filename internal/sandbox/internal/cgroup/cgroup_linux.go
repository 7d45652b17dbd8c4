package cgroup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/opencontainers/cgroups"
	"github.com/opencontainers/cgroups/fscommon"
)

const (
	// groupFile is the file in a job's folder that names its group.
	groupFile = "cgroup.json"
	// leaf is the child into which a job moves.
	leaf        = "focus"
	controllers = "+memory +pids"
)

// Make returns a new group for the job whose folder is dir, or none if this user can have none.
func Make(dir string) Group {
	parent, err := ownGroup()
	if err != nil {
		return Group{}
	}
	g := parent.Child("focus-" + filepath.Base(dir))
	text, _ := json.Marshal(g) // it has only strings
	// The file comes first, so that the next start finds the group even if this job is killed at once.
	if err := os.WriteFile(filepath.Join(dir, groupFile), text, 0o600); err != nil {
		return Group{}
	}
	if err := g.createParent(); err != nil {
		_ = g.Remove() // it may not exist
		return Group{}
	}
	return g
}

// createParent makes a group whose children can have limits.
func (g Group) createParent() error {
	if err := g.create(); err != nil || !g.Unified {
		return err
	}
	return cgroups.WriteFile(g.Memory, "cgroup.subtree_control", controllers)
}

// Of returns the group that was made for a folder.
func Of(dir string) (g Group) {
	text, _ := os.ReadFile(filepath.Join(dir, groupFile)) // without it there is none
	if json.Unmarshal(text, &g) != nil {
		return Group{}
	}
	return g
}

// ownGroup returns the group of this process, ready to have children.
func ownGroup() (g Group, err error) {
	if !cgroups.IsCgroup2UnifiedMode() {
		g.Memory, err = cgroups.GetOwnCgroupPath("memory")
		if err == nil {
			g.Processes, err = cgroups.GetOwnCgroupPath("pids")
		}
		return g, err
	}
	paths, err := cgroups.ParseCgroupFile("/proc/self/cgroup")
	if err != nil {
		return g, err
	}
	dir := strings.TrimSuffix(filepath.Join("/sys/fs/cgroup", paths[""]), "/"+leaf)
	if err := moveToLeaf(dir); err != nil {
		return g, err
	}
	return Group{dir, dir, true}, cgroups.WriteFile(dir, "cgroup.subtree_control", controllers)
}

func (g Group) create() error {
	return errors.Join(os.MkdirAll(g.Memory, 0o755), os.MkdirAll(g.Processes, 0o755))
}

// OpenRoot lets the library open the root of the cgroups. Call it before any thread gets mounts of its own:
// the library keeps the first handle that it opens, which would end with such a thread.
func (g Group) OpenRoot() (err error) {
	if g.Memory != "" {
		_, err = cgroups.ReadFile(g.Memory, "cgroup.procs")
	}
	return err
}

// Prepare makes the group, and lets the process that this thread starts with attr begin in it. That process
// gets one more file, whose line oom_kill counts what was ended for memory. The thread must end afterwards:
// version 1 moves a thread at once, and a whole process only after a wait for all CPUs.
func (g Group) Prepare(attr *os.ProcAttr, memory, processes int64) (done func(), err error) {
	var opened []*os.File
	done = func() {
		for _, f := range opened {
			_ = f.Close() // nothing was written
		}
	}
	if g.Memory == "" {
		return done, nil
	}
	if err := errors.Join(g.create(), g.setLimits(memory, processes)); err != nil {
		return done, err
	}
	counter, err := os.Open(filepath.Join(g.Memory, g.events()))
	if err != nil {
		return done, err
	}
	opened = append(opened, counter)
	attr.Files = append(attr.Files, counter)
	if !g.Unified {
		return done, errors.Join(cgroups.WriteFile(g.Memory, "tasks", "0"), cgroups.WriteFile(g.Processes, "tasks", "0"))
	}
	dir, err := os.Open(g.Memory)
	opened = append(opened, dir)
	attr.Sys.UseCgroupFD = true
	attr.Sys.CgroupFD = int(dir.Fd())
	return done, err
}

// setLimits limits the bytes of memory, and the processes with their threads.
func (g Group) setLimits(memory, processes int64) error {
	bytes := strconv.FormatInt(memory, 10)
	// Version 1 limits the sum of memory and swap, and version 2 the swap alone.
	limitFile := "memory.limit_in_bytes"
	swapFile := "memory.memsw.limit_in_bytes"
	noSwap := bytes
	if g.Unified {
		limitFile = "memory.max"
		swapFile = "memory.swap.max"
		noSwap = "0"
	}
	if err := cgroups.WriteFile(g.Memory, limitFile, bytes); err != nil {
		return err
	}
	// With swap, a command would exceed its memory on some machines and not on others.
	_ = cgroups.WriteFile(g.Memory, swapFile, noSwap) // a kernel need not count swap
	// The threads of the init process are in the group too.
	const initThreads, maxPids = 16, 4 << 20
	return cgroups.WriteFile(g.Processes, "pids.max", strconv.FormatInt(min(processes+initThreads, maxPids), 10))
}

// HitOwnLimit reports whether the kernel has ended a process for the limit of this group, and not for the host's memory.
func (g Group) HitOwnLimit() bool {
	if g.Memory == "" {
		return false
	}
	if g.Unified {
		// "oom" counts only the times that this group reached its limit. "oom_kill" counts kills for any cause.
		n, _ := fscommon.GetValueByKey(g.Memory, g.events(), "oom") // 0 at an error
		return n > 0
	}
	// Version 1 does not say why it has killed. A peak within 1 MiB of the limit means that the limit was the cause.
	peak, _ := fscommon.GetCgroupParamUint(g.Memory, "memory.max_usage_in_bytes")
	withSwap, _ := fscommon.GetCgroupParamUint(g.Memory, "memory.memsw.max_usage_in_bytes")
	limit, _ := fscommon.GetCgroupParamUint(g.Memory, "memory.limit_in_bytes")
	return g.Kills() > 0 && max(peak, withSwap)+1<<20 >= limit
}

// Remove removes a group without processes, and those in it.
func (g Group) Remove() error {
	if g.Memory == "" {
		return nil
	}
	return errors.Join(cgroups.RemovePath(g.Memory), cgroups.RemovePath(g.Processes))
}
