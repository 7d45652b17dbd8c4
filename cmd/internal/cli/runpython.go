package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/rundir"
	"focus/internal/notice"
	"focus/internal/secret"
)

// pythonRun is focus run for play of the Python package. It reads a request from standard input, and prints
// one JSON object a line, with the key progress, note or warning. The last one has dir or error. A signal
// or the end of the parent stops the run at once.
type pythonRun struct {
	runOptions
	registry *job.Registry
	file     string
	events   *pythonEvents
	caller   *net.UnixConn
	request  struct {
		Set []string
		// Parent is a process id.
		Parent int
		// Caller is the file descriptor for the calls of its objects, or 0.
		Caller uintptr
		// Converted has the warnings about the columns of tasks from Python.
		Converted []string
	}
}

func (o runOptions) runForPython(c *cobra.Command, r *job.Registry, file string) error {
	signal.Ignore(syscall.SIGPIPE) // an interrupted parent reads no more
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop()
	events := &pythonEvents{w: unmasked(c.OutOrStdout()), secrets: secret.Of(ctx), said: map[string]bool{}}
	p := pythonRun{runOptions: o, registry: r, file: file, events: events}
	if err := json.NewDecoder(c.InOrStdin()).Decode(&p.request); err != nil {
		return refused(fmt.Errorf("--python: read the request: %w", err))
	}
	caller, err := openCaller(p.request.Caller)
	if err != nil {
		return refused(err)
	}
	p.caller = caller
	watcher.Go(func() {
		pollUntil(ctx, func() bool { return os.Getppid() != p.request.Parent })
		stop()
	})
	dir, err := p.play(ctx)
	if err != nil {
		events.say("error", err.Error())
		return err
	}
	events.send("dir", dir)
	return nil
}

// play returns the folder of the complete run.
func (p pythonRun) play(ctx context.Context) (string, error) {
	if p.Out != "" {
		return p.Out, p.playIn(ctx, p.Out)
	}
	plan, err := job.Load(p.registry, p.file, p.request.Set)
	if err != nil {
		return "", refused(err)
	}
	series := rundir.Series(plan.Out(""))
	if last := series.Unfinished(); last != "" && !p.Replace {
		// Only the opened job knows whether its code, tasks and model are those of that run.
		if err := p.playIn(ctx, last); !errors.As(err, new(*job.OutputError)) {
			return last, err
		}
	}
	dir, err := series.Next()
	if err != nil {
		return "", refused(fmt.Errorf("%w; name another one with out=", err))
	}
	err = p.playIn(ctx, dir)
	_ = os.Remove(dir) // this only succeeds if the job was refused and has left it empty
	return dir, err
}

func (p pythonRun) playIn(ctx context.Context, dir string) error {
	plan, err := job.Load(p.registry, p.file, p.request.Set)
	if err != nil {
		return refused(err)
	}
	plan.Caller = p.caller
	plan.FixedVariables = p.Out == "" // nobody has asked for this run, so a new one is better than mixed rewards
	plan.Warnings.Listen(func(w notice.Warning) { p.events.say("warning", w.String()) })
	plan.Warnings.WarnEach(notice.TaskValues, p.request.Converted...)
	o := job.Options{Out: dir, Resume: !p.Replace, Replace: p.Replace, Reuse: p.Reuse, Stop: ctx.Done(), ChecksComplete: true}
	if !p.quiet {
		plan.Notice = p.events
		o.Report = p.reporter(dir)
	}
	sum, err := plan.Run(ctx, o)
	if err == nil && (sum.Stopped || ctx.Err() != nil) {
		return &exit{ExitInterrupt, fmt.Errorf("a signal has stopped the run in %s; the same call continues it", dir)}
	}
	sum.ResumeHelps = resumeHelps(sum, err)
	return outcome(ctx, dir, sum, err)
}

// reporter must be called before the run in dir begins.
func (p pythonRun) reporter(dir string) func(rundir.Progress) {
	continues := !p.Replace && rundir.CheckOut(dir) != nil
	var speed pace
	return func(now rundir.Progress) {
		if continues {
			p.events.say("note", "continuing the run in "+dir)
		}
		speed.add(now)
		p.events.send("progress", map[string]any{"done": now.Finished, "total": now.Rollouts, "parts": progressParts(&speed)})
	}
}

// pythonEvents prints the lines of a [pythonRun]. It is safe for concurrent use.
type pythonEvents struct {
	secrets *secret.Set
	mu      sync.Mutex
	w       io.Writer
	said    map[string]bool
}

func (e *pythonEvents) send(key string, value any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	_ = json.NewEncoder(e.w).Encode(map[string]any{key: value}) // the run must close its files also without a reader
}

// say sends a text only once, because a job can be opened twice.
func (e *pythonEvents) say(key, text string) {
	e.mu.Lock()
	again := e.said[key+text]
	e.said[key+text] = true
	e.mu.Unlock()
	if !again {
		e.send(key, escaped(e.secrets.Scrub(text)))
	}
}

// Write sends a note.
func (e *pythonEvents) Write(line []byte) (int, error) {
	e.say("note", strings.TrimSpace(string(line)))
	return len(line), nil
}
