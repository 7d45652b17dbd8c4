package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// pythonRun is focus run for play of the Python package. It reads a request from standard input, and prints
// one JSON object a line, with the key progress, note or warning. The last one has dir, error or no_score. A signal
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
	if err := requirePackage(c); err != nil {
		return err
	}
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
	events.useFormat(cmp.Or(o.monitoring.logFormat, job.LogFormatOf(r, file, p.request.Set)))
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
		if events.log != nil {
			events.log.log(slog.LevelError, events.secrets.Scrub(p.withOut(err.Error(), dir)))
		}
		key := "error"
		if engine.IsBroken(err) {
			key = "no_score"
		}
		events.say(key, p.withOut(err.Error(), dir))
		return err
	}
	events.send("dir", dir)
	return nil
}

// play returns the folder of the run, also if that has stopped early.
func (p pythonRun) play(ctx context.Context) (string, error) {
	plan, err := p.monitoring.load(p.registry, p.file, p.request.Set)
	if err != nil {
		return "", refused(err)
	}
	if p.Out != "" {
		return p.Out, p.playIn(ctx, plan, p.Out)
	}
	// A reward can read a flag, a file or a service, so nobody knows whether it is still that of an unfinished run.
	// That is why only out= resumes a run.
	series := rundir.Series(plan.Out(""))
	if last := series.Unfinished(); last != "" && !p.Replace {
		if err := plan.StartOverAfter(last); err != nil {
			return "", refused(err)
		}
	}
	dir, err := series.Next()
	if err != nil {
		return "", refused(fmt.Errorf("%w; name another one with out=", err))
	}
	err = p.playIn(ctx, plan, dir)
	_ = os.Remove(dir) // this only succeeds if the job was refused and has left it empty
	return dir, err
}

// withOut adds the folder to the advice to resume, if the call has named none. Python translates the flags.
func (p pythonRun) withOut(advice, dir string) string {
	if p.Out != "" || dir == "" {
		return advice
	}
	const withKey = "--resume --set" // this advice also works in a new run
	return strings.NewReplacer(withKey, withKey, "--resume", fmt.Sprintf("--resume with out=%q", dir)).Replace(advice)
}

func (p pythonRun) playIn(ctx context.Context, plan *job.Plan, dir string) error {
	plan.Caller = p.caller
	plan.FromPython = p.file == os.DevNull
	plan.Warnings.ShowWith(p.events.warn)
	plan.Warnings.WarnEach(notice.TaskValues, p.request.Converted...)
	o := job.Options{Out: dir, Resume: !p.Replace, Replace: p.Replace, Reuse: p.Reuse, Stop: ctx.Done(), ChecksComplete: true}
	if !p.quiet {
		plan.Notice = p.events
		o.Report = p.reporter(dir)
	}
	sum, err := RunWithMetrics(ctx, plan, o, p.events)
	if err == nil && (sum.Stopped || ctx.Err() != nil) {
		return &exit{ExitInterrupt, fmt.Errorf("a signal has stopped the run in %s; --resume continues it", dir)}
	}
	// Python prints no summary, and a limit that the job has set itself gives no warning if most rollouts stay below it.
	if _, limited := tally.MainLimit(sum.Stops); !p.quiet && limited > 0 {
		p.events.note("stops: " + causes(sum.Stops))
	}
	if !p.quiet && sum.Elapsed >= worthTuning.Seconds() {
		for _, l := range timeLines(sum.Progress) {
			p.events.note(l.name + ": " + l.text)
		}
	}
	err = adviceForOtherRules(err, func(reuse string) string { return reuseArguments(dir, reuse) })
	sum.ResumeHelps = resumeHelps(sum, err)
	return outcome(ctx, dir, sum, brokenAdviceForPlay(dir).addTo(err))
}

// reporter must be called before the run in dir begins.
func (p pythonRun) reporter(dir string) func(rundir.Progress) {
	continues := !p.Replace && rundir.CheckOut(dir) != nil
	var speed pace
	logged := newProgress(p.events.log, false)
	return func(now rundir.Progress) {
		if continues {
			p.events.note("continuing the run in " + dir)
		}
		if p.events.log != nil {
			logged.report(now)
			return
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
	// log is nil unless the job asks for JSON. Each of its lines is a note, which Python prints as it is.
	log *jsonLog
}

func (e *pythonEvents) useFormat(format job.LogFormat) {
	if format == job.LogJSON {
		e.log = newJSONLog(unmasked(verbatimNotes{e}), e.secrets)
	}
}

// verbatimNotes sends each line as a note.
type verbatimNotes struct{ events *pythonEvents }

func (n verbatimNotes) Write(line []byte) (int, error) {
	n.events.send("note", strings.TrimSpace(string(line)))
	return len(line), nil
}

func (e *pythonEvents) send(key string, value any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	_ = json.NewEncoder(e.w).Encode(map[string]any{key: value}) // the run must close its files also without a reader
}

// isNew reports whether an event comes for the first time. A job can be opened twice.
func (e *pythonEvents) isNew(key, text string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	again := e.said[key+text]
	e.said[key+text] = true
	return !again
}

// say sends a text only once.
func (e *pythonEvents) say(key, text string) {
	if e.isNew(key, text) {
		e.send(key, escaped(e.secrets.Scrub(text)))
	}
}

func (e *pythonEvents) note(text string) {
	if e.log == nil {
		e.say("note", text)
	} else if e.isNew("note", text) {
		e.log.log(slog.LevelInfo, e.secrets.Scrub(text))
	}
}

func (e *pythonEvents) warn(w notice.Warning) {
	if e.log == nil {
		e.say("warning", w.String())
	} else if e.isNew("warning", w.String()) {
		w.Text = e.secrets.Scrub(w.Text)
		e.log.warn(w)
	}
}

// Write sends a note.
func (e *pythonEvents) Write(line []byte) (int, error) {
	e.note(strings.TrimSpace(string(line)))
	return len(line), nil
}
