package sandbox

import (
	"fmt"

	"focus/internal/fault/notice"
	"focus/internal/sandbox/internal/cgroup"
	"focus/internal/sandbox/internal/supervisor"
)

// fitToPlace follows the choices that the supervisor has made for this machine, and tells the user the unusual ones.
func (h *Host) fitToPlace() error {
	if h.supervisor.Unmapped != nil {
		h.Warnings.Or(h.Notice).WarnEach(notice.SandboxHost, fmt.Sprintf("sandboxes have only the user root, so su and chown fail there: %v", h.supervisor.Unmapped))
	}
	if h.Notice != nil && h.supervisor.Scratch.Kind != supervisor.InFolder {
		_, _ = fmt.Fprintf(h.Notice, "the files of sandboxes are %s\n", h.Files())
	}
	if h.supervisor.Scratch.Kind != supervisor.InMemory {
		return nil
	}
	// A cgroup would count the files of a sandbox as its memory. A right solution that writes a large file would be killed.
	unused := h.cgroups
	h.cgroups = cgroup.Group{}
	return unused.Remove()
}

// Files says where sandboxes keep their files, and what bounds them. It is empty unless they are of [Namespaces].
func (h *Host) Files() string {
	if h.isolation != Namespaces {
		return ""
	}
	scratch := h.supervisor.Scratch
	if scratch.Kind == supervisor.InFolder {
		return "in " + h.Dir
	}
	return fmt.Sprintf("in %s while they run, at most %d MB together, because %s is on an overlay. "+
		"Images and snapshots stay in that folder. Name a volume in sandbox.dir to have all files there", scratch.Kind, scratch.Bytes>>20, h.Dir)
}

// Users returns how many user ids a sandbox of [Namespaces] has, and 0 for the other kinds.
func (h *Host) Users() int {
	if h.isolation != Namespaces {
		return 0
	}
	return h.supervisor.IDs
}

// Shortcomings returns what sandboxes of [Namespaces] lack on this machine although they work, and the cures.
func (h *Host) Shortcomings() (problems, cures []string) {
	if h.isolation != Namespaces {
		return nil, nil
	}
	if h.supervisor.IDs < supervisor.AllIDs {
		problems = append(problems, fmt.Sprintf("Sandboxes have no user id above %d, so su and chown fail for higher ones.", h.supervisor.IDs-1))
		cures = append(cures, "Install newuidmap, and give your user 65536 ids in /etc/subuid and /etc/subgid.")
	}
	if h.supervisor.Unmapped != nil {
		problems = append(problems, h.supervisor.Unmapped.Error())
	}
	if !h.Cgroups() {
		cures = append(cures, "For cgroups, start focus with `systemd-run --user --scope -p Delegate=yes`, or in a privileged container with sandbox.dir on a volume.")
	}
	return problems, cures
}
