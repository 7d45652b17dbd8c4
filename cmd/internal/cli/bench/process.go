package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

// Process is a fake server in its own process.
type Process struct {
	// URL of the server, without a path.
	URL string

	cmd *exec.Cmd
	out *bufio.Reader
}

// StartProcess starts a program that behaves as fake.Main does: its first line
// of output is its URL. Its errors go to standard error. Call Stop when done.
// The process is killed when ctx ends.
func StartProcess(ctx context.Context, name string, args ...string) (*Process, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr = os.Stderr
	cmd.WaitDelay = 5 * time.Second
	return startCommand(cmd)
}

func startCommand(cmd *exec.Cmd) (*Process, error) {
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start server %s: %w", cmd.Path, err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start server %s: %w", cmd.Path, err)
	}
	p := &Process{cmd: cmd, out: bufio.NewReader(pipe)}
	line, err := p.out.ReadString('\n')
	p.URL = strings.TrimSpace(line)
	if err == nil && !strings.HasPrefix(p.URL, "http://") {
		err = fmt.Errorf("its first line is %q, which is not a URL", p.URL)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start server %s: %w", cmd.Path, err), cmd.Process.Kill(), quietly(cmd.Wait()))
	}
	return p, nil
}

// Stop asks the server to end and waits for it.
func (p *Process) Stop() error {
	if err := p.cmd.Process.Signal(os.Interrupt); err != nil {
		return errors.Join(fmt.Errorf("stop server: %w", err), p.cmd.Process.Kill(), quietly(p.cmd.Wait()))
	}
	_, err := io.Copy(io.Discard, p.out)
	if err := errors.Join(err, p.cmd.Wait()); err != nil {
		return fmt.Errorf("stop server: %w", err)
	}
	return nil
}

// quietly ignores the exit status of a process that was killed.
func quietly(err error) error {
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil
	}
	return err
}
