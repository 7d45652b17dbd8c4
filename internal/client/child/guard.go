package child

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// guard is a small shell process that kills a process group, and itself with it, when focus has
// ended without doing so. It notices that by the end of its input, which the system closes even
// after kill -9.
//
// The guard is the first process of the group. So the id of the group belongs to no other one as
// long as the guard has not been waited for.
type guard struct {
	cmd *exec.Cmd
	in  io.WriteCloser
}

func startGuard() (*guard, error) {
	g := &guard{cmd: exec.Command("/bin/sh", "-c", "read -r _; kill -s KILL 0")}
	// In a group of its own, Ctrl-C in the terminal does not reach it.
	g.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if g.in, err = g.cmd.StdinPipe(); err == nil {
		err = g.cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start a shell that kills the process when focus is killed: %w", err)
	}
	return g, nil
}

func (g *guard) group() int { return g.cmd.Process.Pid }

// end kills the group.
func (g *guard) end() {
	_ = syscall.Kill(-g.group(), syscall.SIGKILL) // an error means that no process is left
	_ = g.cmd.Wait()                              // it was killed, and closes the input
}
