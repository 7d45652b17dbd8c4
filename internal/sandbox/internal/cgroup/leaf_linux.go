package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// moveToLeaf moves all processes of a group of version 2 into its child, if this job may move them. The processes of
// others, such as the trainer that has started it, it moves only in a delegated group: whoever manages any other group,
// such as a container's runtime, expects to find them there.
func moveToLeaf(dir string) error {
	text, _ := os.ReadFile(filepath.Join(dir, "cgroup.procs")) // the next step fails too
	pids := strings.Fields(string(text))
	foreign := slices.ContainsFunc(pids, func(pid string) bool { return !isOurs(pid) })
	if len(pids) == 0 || foreign && !isDelegated(dir) {
		return nil
	}
	if err := os.MkdirAll(filepath.Join(dir, leaf), 0o755); err != nil {
		return err
	}
	for _, pid := range pids {
		err := os.WriteFile(filepath.Join(dir, leaf, "cgroup.procs"), []byte(pid), 0)
		if err != nil && !errors.Is(err, unix.ESRCH) {
			return err
		}
	}
	return nil
}

// isOurs reports whether a process is this one, or one below it, such as a Python worker.
func isOurs(pid string) bool {
	for pid != "" && pid != "0" {
		if pid == strconv.Itoa(os.Getpid()) {
			return true
		}
		status, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/status")) // a process that has ended has no parent
		_, rest, _ := strings.Cut(string(status), "\nPPid:\t")
		pid, _, _ = strings.Cut(rest, "\n")
	}
	return false
}

// isDelegated reports whether systemd has marked a group as one with Delegate=yes.
func isDelegated(dir string) bool {
	return slices.ContainsFunc([]string{"user.delegate", "trusted.delegate"}, func(name string) bool {
		var value [1]byte
		n, _ := unix.Getxattr(dir, name, value[:])
		return n == 1 && value[0] == '1'
	})
}
