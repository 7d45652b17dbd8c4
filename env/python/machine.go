package python

import "context"

// Machine lists the modules, programs, environment variables and paths that Python code can find on a machine.
type Machine struct {
	// Modules can be imported. Programs are in PATH. Variables are in the environment.
	Modules   []string `json:"modules"`
	Programs  []string `json:"programs"`
	Variables []string `json:"variables"`
	// Paths are absolute. A folder ends with a slash if its entries are listed too.
	Paths []string `json:"paths"`
}

// owner describes the coordinator's machine to a worker of a cluster. Mirror is the folder that has the copies of the
// coordinator's files.
type owner struct {
	Machine
	Mirror string `json:"mirror"`
}

// Machine returns the modules, programs and variables that the loaded code has. Without such code it is empty.
func (h *Host) Machine(ctx context.Context) (m Machine, err error) {
	if len(h.Paths()) == 0 {
		return m, nil
	}
	if apart := h.apartHosts(); len(apart) > 0 && h.slots == nil {
		return apart[0].Machine(ctx) // h has no worker that could answer
	}
	c, err := frame{Op: "machine"}.call(importLimit, "the list of modules")
	if err != nil {
		return m, err
	}
	err = h.do(ctx, c, &m)
	return m, err
}

// StandIn says that this host runs code for another machine, whose files have their copies below mirror.
// If the code misses a module, program or path that only the other machine has, that is an error of the
// job and never a score. Call StandIn before the first use of the host.
func (h *Host) StandIn(other Machine, mirror string) { h.owner = &owner{other, mirror} }
