package reward

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/client/child"
	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// worker is one copy of a command's program. One request uses it at a time.
type worker struct {
	*programs
	// p is nil while no process runs.
	p   *child.Process
	out *bufio.Reader
	log *child.Log
}

// score sends a request. If the program ends before it answers, a new process gets the same
// request once more, because the reason may be an earlier one.
func (w *worker) score(ctx context.Context, samples []Sample) ([]Score, *rollout.Failure) {
	request := requestOf(samples)
	if w.cfg.Pictures {
		request.addFiles()
	}
	line, err := json.Marshal(request)
	if err != nil {
		return nil, broke(CauseRaised, "write the request: %v", err)
	}
	line = append(line, '\n')
	before := w.p
	answer, failed := w.askInTime(ctx, samples, line)
	if failed != nil && failed.Cause == CauseCrashed && ctx.Err() == nil {
		answer, failed = w.askInTime(ctx, samples, line)
	}
	// A new process has read its files by now. A shell reads them all the time.
	if w.p == nil || w.p != before || strings.HasSuffix(w.cfg.Command[0], "sh") {
		if err := w.code.Unchanged(); err != nil {
			return nil, blame.Failure(blame.Job, CauseCrashed, errors.Join(err, w.end(0)))
		}
	}
	if failed != nil && failed.Cause == CauseCrashed {
		if v := w.outages.OfText(failed.Detail, said(samples)); v != blame.Policy {
			failed = blame.Failure(v, CauseCrashed, errors.New(failed.Detail))
		}
	}
	if failed != nil {
		return nil, failed
	}
	scores, failed := readScores(answer, samples, w.outages)
	if failed != nil {
		// The right answer may still come, and would be taken for that of the next request.
		_ = w.end(0)
		failed.Detail = w.name() + ": " + failed.Detail + "; write only answers to the standard output, and other text to the standard error"
		return nil, failed
	}
	w.answered.Store(true)
	return scores, nil
}

// askInTime is ask with the time limit of a request.
func (w *worker) askInTime(ctx context.Context, samples []Sample, line []byte) (answer []byte, failed *rollout.Failure) {
	gate, proven := &w.gate, w.answered.Load()
	if !proven {
		gate = new(timelimit.Gate) // a program that never answers is reported after one limit
	}
	err := inTime(ctx, gate, samples, w.cfg.Timeout, func(limited context.Context) error {
		if answer, failed = w.ask(ctx, limited, line); failed != nil {
			return failed
		}
		return nil
	})
	if failed != nil && failed.Cause == CauseTimeLimit && !proven && w.answered.Load() {
		return w.askInTime(ctx, samples, line)
	}
	if err != nil && failed == nil {
		return nil, broke(CauseTimeLimit, "%s: %v", w.name(), err)
	}
	return answer, failed
}

// interrupt ends reads and writes when ctx ends, until stop is called.
func interrupt(ctx context.Context, p *child.Process) (stop func()) {
	set := func(t time.Time) { _, _ = p.In.SetWriteDeadline(t), p.Out.SetReadDeadline(t) } // an error means that they are closed
	done := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() { set(time.Now()); close(done) })
	return func() {
		if !cancel() {
			<-done
			set(time.Time{})
		}
	}
}

// ask sends a line and returns the line that the program answers. After a failure no process
// runs.
func (w *worker) ask(ctx, limited context.Context, line []byte) ([]byte, *rollout.Failure) {
	if text, alive := w.unread(); len(text) > 0 {
		_ = w.end(0)
		return nil, broke(CauseNotANumber, "%s wrote more than one line for a request: %s", w.name(), service.Excerpt(text))
	} else if !alive {
		if err := w.restart(); err != nil {
			return nil, broke(CauseCrashed, "%v", err)
		}
	}
	stop := context.AfterFunc(ctx, w.p.Kill)
	defer stop()
	uninterrupt := interrupt(limited, w.p)
	_, err := w.p.In.Write(line)
	var answer []byte
	if err == nil {
		answer, err = w.out.ReadBytes('\n')
	}
	uninterrupt()
	if err == nil {
		return answer, nil
	}
	p := w.p
	switch {
	case ctx.Err() != nil:
		_ = w.end(0)
		return nil, broke(CauseTimeLimit, "%s: %v", w.name(), ctx.Err())
	case errors.Is(err, os.ErrDeadlineExceeded) && !p.Ended():
		why := w.whyLate()
		_ = w.end(0)
		return nil, broke(CauseTimeLimit, "%s: no answer within %s%s", w.name(), w.cfg.Timeout, why)
	}
	_ = w.end(grace) // it is about to end, and its exit status says why
	return nil, broke(CauseCrashed, "%s ended before it answered: %s; it wrote last:\n%s", w.name(), p.How(), strings.Join(w.log.Last(10), "\n"))
}

// whyLate ends the input of a program that has never answered in time. If it answers now, it
// waited for that, or kept its answers in a buffer.
func (w *worker) whyLate() string {
	if w.answered.Load() {
		return ""
	}
	_, _ = w.p.In.Close(), w.p.Out.SetReadDeadline(time.Now().Add(grace)) // an error means that it has ended
	if text, _ := w.out.ReadBytes('\n'); len(text) == 0 {
		return ""
	}
	return ", but one when its input had ended; the program must answer each line at once, without waiting for the end of the input: " +
		"in Python, read with `for line in sys.stdin` and write with `print(..., flush=True)`"
}

func (w *worker) name() string { return strings.Join(w.cfg.Command, " ") }

// unread returns what the program wrote without a request, and whether it can get one.
func (w *worker) unread() (text []byte, alive bool) {
	if w.p == nil {
		return nil, false
	}
	if n := w.out.Buffered(); n > 0 {
		text, _ = w.out.Peek(n)
		return text, true
	}
	_ = w.p.Out.SetReadDeadline(time.Time{}) // that of the last request may be over
	raw, err := w.p.Out.SyscallConn()
	if err != nil {
		return nil, false
	}
	b, n := make([]byte, 300), 0
	var got error
	err = raw.Read(func(fd uintptr) bool { n, got = syscall.Read(int(fd), b); return true })
	// The pipe does not block. If the program lives and wrote nothing, the error is EAGAIN.
	return b[:max(n, 0)], err == nil && got == syscall.EAGAIN
}

func (w *worker) restart() error {
	if err := w.end(0); err != nil {
		return err
	}
	w.log = new(child.Log)
	p, err := child.Start(exec.Command(w.cfg.Command[0], w.cfg.Command[1:]...), w.log)
	if err != nil {
		return err
	}
	w.p, w.out = p, bufio.NewReaderSize(p.Out, 64<<10)
	return nil
}

// end ends the process, if one runs.
func (w *worker) end(grace time.Duration) error {
	if w.p == nil {
		return nil
	}
	p := w.p
	w.p, w.out = nil, nil
	return p.Close(grace)
}
