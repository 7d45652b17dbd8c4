// Package hostlimit reads what the machine and its cgroups allow this process. It changes nothing.
package hostlimit

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Unlimited is the limit of what has none.
const Unlimited = math.MaxInt64

// View is the groups that limit this process. It only reads them, so it also works in a container that has them
// read-only. Each list has the folder of the process's own group first, and then those above, as far as they are mounted.
type View struct {
	root                   string
	memory, processes, cpu []string
	// ProcessesHidden says that a group can limit the processes, and that its counter cannot be read.
	ProcessesHidden bool
}

// Look returns the view of this process. root is / except in tests.
func Look(root string) View {
	v := View{root: root}
	var known bool
	v.memory, _ = groupsOf(root, "memory")
	v.cpu, _ = groupsOf(root, "cpu")
	v.processes, known = groupsOf(root, "pids")
	switch {
	case len(v.processes) == 0:
		v.ProcessesHidden = known
	case len(v.FailedForkFiles()) == 0:
		// The root of all groups has no limit and no counter. In version 2, only it lacks this file.
		v.ProcessesHidden = exists(filepath.Join(v.processes[len(v.processes)-1], "cgroup.events"))
	}
	return v
}

// groupsOf returns the folders of a controller. known says that the process is in a group of it.
func groupsOf(root, controller string) (dirs []string, known bool) {
	own, unified, known := ownPath(root, controller)
	if !known {
		return nil, false
	}
	mounts, _ := os.ReadFile(filepath.Join(root, "proc/self/mountinfo")) // without it, no group is found
	for line := range strings.Lines(string(mounts)) {
		before, after, _ := strings.Cut(line, " - ")
		mount := strings.Fields(before)
		system := strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}
		hasController := system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), controller)
		if unified && system[0] != "cgroup2" || !unified && !hasController {
			continue
		}
		// A container sees only its own part of the tree, which begins at mount[3].
		below, err := filepath.Rel(mount[3], own)
		top := filepath.Join(root, mount[4])
		if err != nil || !filepath.IsLocal(below) || !exists(filepath.Join(top, below)) {
			continue
		}
		for ; below != "."; below = filepath.Dir(below) {
			dirs = append(dirs, filepath.Join(top, below))
		}
		return append(dirs, top), true
	}
	return nil, true
}

// ownPath returns the cgroup of this process for a controller: its group of version 1, or else its group of version 2.
func ownPath(root, controller string) (path string, unified, known bool) {
	text, _ := os.ReadFile(filepath.Join(root, "proc/self/cgroup")) // a kernel need not have cgroups
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3:
		case slices.Contains(strings.Split(fields[1], ","), controller):
			return fields[2], false, true
		case fields[1] == "":
			path = fields[2]
		}
	}
	return path, true, path != ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Number returns the number after a key at the start of a line of a file. With an empty key, it is the file's first word.
func Number(file, key string) (n int64, found bool) {
	text, _ := os.ReadFile(file) // then nothing is found
	for line := range strings.Lines(string(text)) {
		if key != "" && !strings.HasPrefix(line, key+" ") {
			continue
		}
		word, _, _ := strings.Cut(strings.TrimSpace(line[len(key):]), " ")
		n, err := strconv.ParseInt(word, 10, 64)
		return n, err == nil
	}
	return 0, false
}

// LimitIn returns the limit in a file, which has "max" or -1 for none.
func LimitIn(dir, file, key string) int64 {
	n, found := Number(filepath.Join(dir, file), key)
	if !found || n < 0 {
		return Unlimited
	}
	return n
}

// MemoryLimit returns the bytes that the groups allow.
func (v View) MemoryLimit() int64 {
	limit := int64(Unlimited)
	for _, dir := range v.memory {
		// The line of version 1 also knows the groups above a container.
		limit = min(limit, LimitIn(dir, "memory.max", ""), LimitIn(dir, "memory.stat", "hierarchical_memory_limit"))
	}
	return limit
}

// FreeMemory returns the bytes that the tightest group has left if it drops all cached files, and its limit.
func (v View) FreeMemory() (free, limit int64) {
	free = Unlimited
	limit = Unlimited
	for _, dir := range v.memory {
		most := min(LimitIn(dir, "memory.max", ""), LimitIn(dir, "memory.high", ""), LimitIn(dir, "memory.limit_in_bytes", ""))
		if most > Unlimited/2 { // version 1 rounds the largest number to pages
			continue
		}
		prefix := ""
		used, unified := Number(filepath.Join(dir, "memory.current"), "")
		if !unified {
			prefix = "total_"
			used, _ = Number(filepath.Join(dir, "memory.usage_in_bytes"), "")
		}
		for _, key := range []string{"active_file", "inactive_file"} {
			cached, _ := Number(filepath.Join(dir, "memory.stat"), prefix+key)
			used -= cached
		}
		if most-used < free {
			free = most - used
			limit = most
		}
	}
	return free, limit
}

// CoreLimit returns the cores that the quotas of the groups allow, rounded up.
func (v View) CoreLimit() int64 {
	limit := int64(Unlimited)
	for _, dir := range v.cpu {
		quota := min(LimitIn(dir, "cpu.max", ""), LimitIn(dir, "cpu.cfs_quota_us", ""))
		period, found := Number(filepath.Join(dir, "cpu.cfs_period_us"), "")
		if !found {
			period, _ = Number(filepath.Join(dir, "cpu.max"), strconv.FormatInt(quota, 10))
		}
		if quota != Unlimited && period > 0 {
			limit = min(limit, (quota+period-1)/period)
		}
	}
	return limit
}

// Processes returns how many processes and threads the groups allow, and how many more can start now.
func (v View) Processes() (limit, free int64) {
	limit = Unlimited
	free = Unlimited
	for _, dir := range v.processes {
		most := LimitIn(dir, "pids.max", "")
		if most == Unlimited {
			continue
		}
		current, _ := Number(filepath.Join(dir, "pids.current"), "")
		limit = min(limit, most)
		free = min(free, most-current)
	}
	return limit, free
}

// KillFile returns the file whose line oom_kill counts the processes of this group that the kernel has ended for a
// lack of memory at any level. It is empty if there is none.
func (v View) KillFile() string {
	for _, dir := range v.memory {
		for _, name := range []string{"memory.events", "memory.oom_control"} {
			file := filepath.Join(dir, name)
			if _, found := Number(file, "oom_kill"); found {
				return file
			}
		}
	}
	return ""
}

// KillsGroup reports whether a lack of memory makes the kernel end all processes of a group that this one is in.
func (v View) KillsGroup() bool {
	return slices.ContainsFunc(v.memory, func(dir string) bool {
		set, _ := Number(filepath.Join(dir, "memory.oom.group"), "")
		return set == 1
	})
}

// FailedForkFiles returns the files whose line max counts the processes and threads that could not start.
//
// Version 1 counts them in the group of the parent, whichever group had the limit. So did version 2 before it got
// pids.events.local. That file counts them in the group that had the limit.
func (v View) FailedForkFiles() (files []string) {
	for _, dir := range v.processes {
		if local := filepath.Join(dir, "pids.events.local"); exists(local) {
			files = append(files, local)
		} else if file := filepath.Join(dir, "pids.events"); files == nil && exists(file) {
			return []string{file}
		}
	}
	return files
}
