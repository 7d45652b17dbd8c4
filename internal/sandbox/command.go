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

	"focus/internal/sandbox/internal/first"
)

// FirstArgument makes focus process 1 of a sandbox.
const FirstArgument = first.Argument

// stopTime is how long a command may take to end after its input has closed.
const stopTime = 30 * time.Second

// pipes is the stream to a command.
type pipes struct {
	io.WriteCloser
	io.Reader
}

// words returns the Command for this sandbox.
func (b *Box) words() (args []string, err error) {
	program, err := os.Executable()
	shown, err2 := b.spec.shown()
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	name, shows := b.spec.Image.Name, false
	for _, word := range b.host.Command {
		switch {
		case name == "" && strings.Contains(word, "{image}"):
			return nil, errors.New("sandbox.command has {image}, but the task names no image. Write the name of one in its place")
		case strings.Contains(word, "{from}"):
			shows = true
			for _, path := range shown {
				args = append(args, strings.NewReplacer("{from}", path, "{to}", path).Replace(word))
			}
		default:
			args = append(args, strings.NewReplacer("{image}", name, "{focus}", program).Replace(word))
		}
	}
	switch {
	case name != "" && !strings.Contains(strings.Join(b.host.Command, " "), "{image}"):
		return nil, fmt.Errorf("the task needs the image %s, but sandbox.command has no {image}", name)
	case len(shown) > 0 && !shows || len(args) == 0:
		return nil, errors.New("files of this machine must be shown in the sandbox: give sandbox.command a word such as --volume={from}:{to}:ro")
	}
	return args, nil
}

// checkApart refuses a Command whose sandbox has the user's files, as Apptainer's has by default.
func (b *Box) checkApart(ctx context.Context) error {
	if b.host.keeper != nil {
		return nil
	}
	if _, err := b.Get(ctx, filepath.Join(b.host.own, "LOCK"), 1); err == nil {
		return fmt.Errorf("sandbox.command lets the sandbox read %s on this machine. Make it hide your files, in Apptainer with --containall", b.host.Dir)
	}
	return nil
}

func (b *Box) startCommand(context.Context) (io.ReadWriteCloser, error) {
	if b.spec.From != "" {
		return nil, errors.New("a sandbox of sandbox.command has no snapshots")
	}
	args, err := b.words()
	if err != nil {
		return nil, err
	}
	var said lastLines
	p := exec.Command(args[0], append(args[1:], FirstArgument)...)
	p.Stderr, p.WaitDelay = &said, time.Second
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
	b.stop = func() (outside bool, err error) {
		_ = input.Close() // this ends process 1
		defer time.AfterFunc(stopTime, func() { _ = p.Process.Kill() }).Stop()
		// Status 2 is a panic of process 1. Any other end is taken for the runtime's, so that it is never a reward.
		if err := p.Wait(); err != nil && (p.ProcessState.ExitCode() != 2 || !b.used.Load()) {
			return true, fmt.Errorf("sandbox.command: %w: %s", err, bytes.TrimSpace(said))
		}
		return p.ProcessState.Success(), nil
	}
	return pipes{input, output}, nil
}

// lastLines keeps the end of what is written to it.
type lastLines []byte

func (l *lastLines) Write(b []byte) (int, error) {
	*l = append(*l, b...)
	*l = (*l)[max(0, len(*l)-2000):]
	return len(b), nil
}
