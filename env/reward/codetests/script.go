package codetests

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/internal/sandbox"
)

// readyLine is the first line that a script writes, before it runs any code of a reply or a row.
const readyLine = "ready"

// maxLine is the most bytes of the arguments or the result of a call between the checker and the reply.
const maxLine = 256 << 20

// errNoAnswer says that a script has ended without an answer, or that its answer is longer than maxLine.
var errNoAnswer = errors.New("it has ended")

// script is a running reply.py or checker.py. It answers each line with a line.
type script struct {
	box     box
	process process
	lines   *bufio.Scanner
	// ended is closed when result and waitErr are set.
	ended   chan struct{}
	result  sandbox.Result
	waitErr error
}

// startScript starts a Python script in a sandbox, and returns when the script is ready for its first line.
func startScript(ctx context.Context, b box, c sandbox.Cmd) (*script, error) {
	p, err := b.Start(ctx, c)
	if err != nil {
		return nil, err
	}
	s := &script{box: b, process: p, lines: bufio.NewScanner(p), ended: make(chan struct{})}
	s.lines.Buffer(nil, maxLine)
	// The first line is read before Wait is called, because Wait drops output that was not read.
	line, err := s.read()
	// When Wait returns, later reads end. Without that, a reply that forks and exits would block us for as
	// long as its child holds the pipe.
	go func() {
		defer close(s.ended)
		s.result, s.waitErr = p.Wait()
	}()
	if string(line) != readyLine {
		stopErr := s.stop(ctx)
		err = errors.Join(cmp.Or(err, errNoAnswer), stopErr)
		return nil, fmt.Errorf("start Python: %w: %s", err, s.result.Output)
	}
	return s, nil
}

// ask sends a line to the script and returns its answer, which is valid until the next call.
func (s *script) ask(line []byte) ([]byte, error) {
	// Clip the line, because it can lie in the buffer of the other script's scanner, which append must not write to.
	if _, err := s.process.Write(append(slices.Clip(line), '\n')); err != nil {
		return nil, err
	}
	return s.read()
}

func (s *script) read() ([]byte, error) {
	if s.lines.Scan() {
		return s.lines.Bytes(), nil
	}
	// The reply's code decides how long a line is, as with `return "x" * 10**9`. So a line that is too long is no
	// failure of focus.
	if err := s.lines.Err(); err != nil && !s.lineTooLong() {
		return nil, err
	}
	return nil, errNoAnswer
}

func (s *script) lineTooLong() bool { return errors.Is(s.lines.Err(), bufio.ErrTooLong) }

// stop ends all processes of the script's sandbox. Afterwards the field result is set.
func (s *script) stop(ctx context.Context) error {
	err := s.box.KillAll(ctx)
	if err != nil && !errors.Is(err, sandbox.ErrEnded) {
		// The script may still run, and then only the end of the sandbox ends the wait.
		s.box.Close()
	}
	<-s.ended
	return cmp.Or(err, s.waitErr)
}
