package child

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"time"

	"focus/internal/client/child/internal/supervisor"
)

// Tree is a command that runs once, with all processes that it starts.
//
// A supervisor process is the parent of the command, because only an ancestor can find the processes that
// have left their process group. The supervisor is this program, started again. A [Process] has none: it
// is a direct child, and a program that uses focus as a library is not started again for it.
type Tree struct {
	cmd    *exec.Cmd
	folder string
	began  time.Time
}

// StartTree starts a command below a supervisor. The caller chooses the folder, the environment and the
// standard streams of cmd. Its first argument must be the path of the program.
//
// The end of ctx, or of focus, ends the command: with SIGTERM, and two seconds later with SIGKILL. When the command
// has ended, all its processes are killed and the folder tempDir is removed. After an error, the caller removes it.
func StartTree(ctx context.Context, cmd *exec.Cmd, tempDir string) (*Tree, error) {
	self, err := supervisor.Self()
	if err != nil {
		return nil, err
	}
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.Path = self
	cmd.Args = append([]string{self, supervisor.Argument, tempDir}, cmd.Args...)
	cmd.ExtraFiles = []*os.File{theirs}
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so Ctrl-C does not reach it
	err = cmd.Start()
	_ = theirs.Close() // a pipe has nothing to lose
	if err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	context.AfterFunc(ctx, func() { _ = ours.Close() })
	return &Tree{cmd: cmd, folder: tempDir, began: time.Now()}, nil
}

// Used returns the time since the start, without the time in which the command has waited for a CPU.
func (t *Tree) Used() time.Duration {
	return time.Since(t.began) - supervisor.CPUWait(t.cmd.Process.Pid)
}

// Wait waits for the end of all processes, and returns the exit code of the command. It returns an error
// only if SIGKILL or SIGTERM has ended the command, or a signal has ended the supervisor.
func (t *Tree) Wait() (code int, err error) {
	err = t.cmd.Wait()
	code = t.cmd.ProcessState.ExitCode()
	switch code {
	case -1, 128 + int(syscall.SIGKILL), 128 + int(syscall.SIGTERM):
		supervisor.RemoveFolder(t.folder) // a supervisor that was killed has not done so
		return code, err
	}
	return code, nil
}
