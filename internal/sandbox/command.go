package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"focus/internal/sandbox/internal/initproc"
)

// InitArgument makes focus the init process of a sandbox.
const InitArgument = initproc.Argument

// stopTimeout is how long a command may take to end after its input has closed.
const stopTimeout = 30 * time.Second

// panicStatus is the exit status of a Go program that has crashed.
const panicStatus = 2

// pipes is the stream to a command.
type pipes struct {
	io.WriteCloser
	io.Reader
}

// commandLine returns [Config].Command with the values of this sandbox in place of its placeholders.
func (b *Box) commandLine() (args []string, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	mounts, err := b.spec.readOnlyMounts()
	if err != nil {
		return nil, err
	}
	image := b.spec.Image.Name
	takesImage := strings.Contains(strings.Join(b.host.Command, " "), "{image}")
	if image == "" && takesImage {
		return nil, errors.New("sandbox.command has {image}, but the task names no image. Write the name of one in its place")
	}
	if image != "" && !takesImage {
		// The task would run in another image, and its tests would fail for no fault of the model.
		return nil, fmt.Errorf("the task needs the image %s, but sandbox.command has no {image}", image)
	}
	takesMounts := false
	for _, word := range b.host.Command {
		if !strings.Contains(word, "{from}") {
			args = append(args, strings.NewReplacer("{image}", image, "{focus}", program).Replace(word))
			continue
		}
		takesMounts = true
		for _, path := range mounts {
			args = append(args, strings.NewReplacer("{from}", path, "{to}", path).Replace(word))
		}
	}
	lacksMounts := len(mounts) > 0 && !takesMounts
	if lacksMounts || len(args) == 0 {
		return nil, errors.New("files of this machine must be shown in the sandbox: give sandbox.command a word such as --volume={from}:{to}:ro")
	}
	return args, nil
}

// checkIsolated refuses a Command whose sandbox has the user's files, as Apptainer's has by default.
func (b *Box) checkIsolated(ctx context.Context) error {
	if b.host.isolation != Container {
		return nil
	}
	// The lock of this job exists only on the host. A sandbox that reads it could also read the answers of tasks.
	if _, err := b.Get(ctx, filepath.Join(b.host.jobDir, "LOCK"), 1); err == nil {
		return fmt.Errorf("sandbox.command lets the sandbox read %s on this machine. Make it hide your files, in Apptainer with --containall", b.host.Dir)
	}
	return nil
}

// startCommand runs [Config].Command, and returns the stream to the init process that it starts.
func (b *Box) startCommand(context.Context) (io.ReadWriteCloser, error) {
	if b.spec.From != "" {
		return nil, errors.New("a sandbox of sandbox.command has no snapshots")
	}
	args, err := b.commandLine()
	if err != nil {
		return nil, err
	}
	var stderr tailBuffer
	p := exec.Command(args[0], append(args[1:], InitArgument)...)
	p.Stderr = &stderr
	p.WaitDelay = time.Second
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for the job, which lets its rollouts end
	input, err := p.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := p.StdoutPipe()
	if err != nil {
		return nil, errors.Join(err, input.Close())
	}
	if err := p.Start(); err != nil {
		return nil, fmt.Errorf("sandbox.command: %w", err)
	}
	b.stop = func() (killedFromOutside bool, err error) {
		_ = input.Close() // this ends the init process
		timer := time.AfterFunc(stopTimeout, func() { _ = p.Process.Kill() })
		defer timer.Stop()
		err = p.Wait()
		switch {
		case err == nil:
			// The init process exits with 0 only at the end of its input, which the model cannot close.
			return true, nil
		case p.ProcessState.ExitCode() == panicStatus && b.ranCommand.Load():
			// The init process has crashed after a command, which may have caused that.
			return false, nil
		}
		// Any other status can be the runtime's, such as 137 after `podman kill`. It must never become a reward.
		return true, fmt.Errorf("sandbox.command: %w: %s", err, bytes.TrimSpace(stderr))
	}
	return pipes{input, output}, nil
}

// tailBuffer keeps the end of what is written to it.
type tailBuffer []byte

func (l *tailBuffer) Write(b []byte) (int, error) {
	*l = append(*l, b...)
	*l = (*l)[max(0, len(*l)-2000):]
	return len(b), nil
}
