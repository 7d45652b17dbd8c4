package child

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// drain is how long the pipes stay usable after the process has ended. A program that left the
// process group can hold them open for ever.
const drain = 500 * time.Millisecond

// Process is a process that was started. Its methods are safe for concurrent use.
type Process struct {
	// In is the standard input of the process, and Out is its standard output.
	In, Out *os.File

	cmd   *exec.Cmd
	guard *guard
	done  chan struct{}
	how   string // set before done is closed

	mu    sync.Mutex
	ended bool // the ids of the process and its group may belong to others
}

// Start starts a process in its own process group. The caller chooses the program, its
// arguments, folder and environment. The standard error goes to log.
func Start(cmd *exec.Cmd, log *Log) (*Process, error) {
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd.Path, err)
	}
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", cmd.Path, err), stdin.Close(), in.Close())
	}
	p := &Process{In: in, Out: out, cmd: cmd, done: make(chan struct{})}
	if p.guard, err = startGuard(); err == nil {
		cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdin, stdout, log, drain
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: p.guard.group()}
		if err = cmd.Start(); err != nil {
			p.guard.end()
		}
	}
	// The process has its own copies of these. Closing a pipe that was not used cannot fail.
	_, _ = stdin.Close(), stdout.Close()
	if err != nil {
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	go p.own()
	return p, nil
}

// own waits for the end of the process and kills what it has left behind.
func (p *Process) own() {
	defer close(p.done)
	state, err := p.cmd.Process.Wait()
	p.mu.Lock()
	p.ended = true
	p.guard.end()
	p.mu.Unlock()
	soon := time.Now().Add(drain)
	_, _ = p.In.SetWriteDeadline(soon), p.Out.SetReadDeadline(soon) // an error means that they are closed
	_ = p.cmd.Wait()                                                // waits until the standard error has been copied
	if p.how = state.String(); err != nil {
		p.how = err.Error()
	}
}

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// How waits for the end of the process and says how it ended, such as "exit status 1".
func (p *Process) How() string {
	<-p.done
	return p.how
}

// Signal sends a signal to the process alone.
func (p *Process) Signal(s syscall.Signal) { p.send(p.cmd.Process.Pid, s) }

// Kill ends the process and its process group. It does not wait.
func (p *Process) Kill() { p.send(-p.guard.group(), syscall.SIGKILL) }

func (p *Process) send(id int, s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		_ = syscall.Kill(id, s) // an error means that no process is left
	}
}

// Close closes the input of the process, which asks it to end, and kills it if it still runs
// after the grace period. It waits for the end.
func (p *Process) Close(grace time.Duration) error {
	err := p.In.Close()
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-p.done:
	case <-timer.C:
		p.Kill()
		<-p.done
	}
	if err = errors.Join(err, p.Out.Close()); errors.Is(err, os.ErrClosed) {
		return nil // it was closed before
	}
	return err
}
