package python

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"focus/env/internal/firsts"
	"focus/env/internal/timelimit"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/fault/throttle"
)

// longBlocked is how long calls may hold up others without using the CPU until the user is told.
const longBlocked = 2 * time.Second

// code is the user's Python code for one section of the job, such as a reward or an environment. It sends that code's
// calls to the workers, within their time limits.
type code struct {
	host *Host
	// part is the section of the job, such as "reward" or "env".
	part, path string
	outages    Outages
	// threads has one element for each call that runs in a thread. It has no capacity if the job asks for none.
	threads chan struct{}
	// hasNoThreads says that the code's section of the job has no key `threads`, so no warning may suggest that key.
	hasNoThreads bool
	// async says that some of the code is async.
	async bool
	// unchosen says that the job sets no time limit for this code, so that it has only the safety limits.
	unchosen bool
	gate     timelimit.Gate
	// blocked is the time in which calls held up others without using the CPU.
	blocked atomic.Int64
	// broken has the errors that ended a call without a score.
	broken firsts.Errors
	// takesTexts says that no type hint of the code can refuse a cell of a CSV file.
	takesTexts atomic.Bool
}

func (h *Host) code(part, path string, threads int, outages Outages) *code {
	return &code{
		host: h.hostOf(part, path), part: part, path: path, outages: outages, threads: make(chan struct{}, max(0, threads)),
		unchosen: h.asked.Limit == 0,
	}
}

// loadedTools is the part of an answer to `load` that warns of tool parameters which get plain JSON against their hints.
type loadedTools struct {
	Untyped []string
}

func (k *code) load(ctx context.Context, f frame, out any) error {
	if k.host.inCaller() {
		if err := k.checkObject(); err != nil {
			return err
		}
	}
	f.Path = k.path
	f.Threads = cap(k.threads) > 0
	f.ListedTypes = k.listedTypes()
	var loaded json.RawMessage
	if err := k.host.load(ctx, f, &loaded); err != nil {
		return k.marked(err, nil)
	}
	var tools loadedTools
	if err := errors.Join(json.Unmarshal(loaded, &out), json.Unmarshal(loaded, &tools)); err != nil {
		return fmt.Errorf("read what %s defines: %w", k.path, err)
	}
	for _, text := range tools.Untyped {
		k.warn(notice.ToolUntyped, text, "%s", text)
	}
	if err := checkTypes([]*Host{k.host}, k.outages.Add, k.outages.Remove); err != nil {
		return k.marked(&Error{kind: kindJob, line: k.path, text: err.Error()}, nil)
	}
	return nil
}

// call prepares a frame for sending. Unless the frame closes a session, send the call with [code.do].
func (k *code) call(f frame, limit time.Duration, what string) (*call, error) {
	f.Threads = cap(k.threads) > 0
	together := k.async || f.Threads
	f.Timed = together && f.Op != "close"
	var cpu time.Duration
	if k.unchosen {
		cpu = k.host.cpuLimit
	}
	f.CPU = cpu.Seconds()
	c, err := f.call(limit, what)
	if err == nil {
		c.cpu = cpu
		c.code = k
		c.together = together
	}
	return c, err
}

// do sends a call and decodes its answer into out. timed lets the time limit recognise a call that is tried again. It is
// used only for code that is async or runs in threads.
func (k *code) do(ctx context.Context, c *call, timed timelimit.Call, out any) (err error) {
	if c.together {
		timed.Limit = c.limit
		timed.Unchosen = k.unchosen && k.part == "env" // see [session.compare]
		err = k.together(ctx, c, timed, out)
	} else {
		leaveQueue := throttle.Queue(ctx) // each worker runs only one such call at a time
		err = k.host.do(ctx, c, out)
		leaveQueue()
		if c.blocked > 0 {
			k.host.moveUp(c)
		}
	}
	if c.blocked > 0 && k.host.queued() {
		k.addBlocked(c.blocked)
	}
	return k.marked(located(k.path, err), c.model)
}

// addBlocked counts time in which a call held up others without using the CPU, and warns if the sum is long.
func (k *code) addBlocked(d time.Duration) {
	total := time.Duration(k.blocked.Add(int64(d)))
	if total <= longBlocked {
		return
	}
	more := "raise python.workers"
	if k.host.inCaller() {
		more = "put it into a file and " + more
	}
	if k.part == "env" && k.host.NeedsSplit() {
		more = "set env.split_groups: true, provided that the rollouts of a task share no global variable, file or port"
	}
	k.warn(notice.PythonBlocked, "blocked", "the Python workers wait in this code without using the CPU, and other calls wait for them. %s", k.adviceOnWaits(more))
}

// adviceOnWaits says how code can wait without holding up other calls. more says how to get more workers.
func (k *code) adviceOnWaits(more string) string {
	useThreads := fmt.Sprintf("If the code is thread-safe, set %s.threads, for example to 256; if not, %s", k.part, more)
	switch {
	case k.hasNoThreads && k.async:
		return "Await what the function waits for"
	case k.hasNoThreads:
		return "Make the function async"
	case k.async:
		return useThreads + ". An async function must await what it waits for"
	}
	return useThreads
}

// together sends a call of code that is async or runs in threads. Such a call runs beside others, and can reach its time
// limit only because it has waited for them, for example at a semaphore in the user's code.
func (k *code) together(ctx context.Context, c *call, timed timelimit.Call, out any) (err error) {
	if cap(k.threads) > 0 {
		leaveQueue := throttle.Queue(ctx)
		select {
		case k.threads <- struct{}{}:
			leaveQueue()
			defer func() { <-k.threads }()
		case <-ctx.Done():
			leaveQueue()
			return ctx.Err()
		}
	}
	_, gateErr := k.gate.Run(ctx, timed, func(limited context.Context) {
		defer context.AfterFunc(limited, func() { k.host.stop(c) })()
		err = k.host.do(ctx, c, out)
		if ctx.Err() != nil {
			k.host.stop(c)
		}
	})
	if errors.Is(gateErr, timelimit.ErrCrowded) {
		if k.answeredInTime(out, err) {
			return nil
		}
		k.warn(notice.PythonOverloaded, "crowded", "several calls reached their time limit together, so they are tried again with fewer at once. To avoid this, lower run.concurrency; see `focus help python-overloaded`")
	}
	// The error of the time limit takes precedence. A call that may have been late only because of a queue must be
	// tried again, and its own answer must not be scored.
	if gateErr != nil {
		return gateErr
	}
	return err
}

// warn tells the user of a problem, once for each topic and file.
func (k *code) warn(kind notice.Code, topic, format string, args ...any) {
	k.host.job.warnings.WarnAbout(kind, k.path+" "+topic, fmt.Sprintf("%s %s: %s", k.part, k.path, fmt.Sprintf(format, args...)))
}

// doubtCode returns the code of the `doubts` in an answer.
func (k *code) doubtCode() notice.Code {
	switch k.part {
	case "env":
		return notice.EnvConvention
	case "player":
		return notice.ProgramAnswer
	}
	return notice.RewardGuess
}

// warnOfDoubts passes on the worker's warnings about values that the code may not mean as focus reads them.
func (k *code) warnOfDoubts(ctx context.Context, doubts map[string]string) {
	if len(doubts) == 0 {
		return
	}
	for _, topic := range slices.Sorted(maps.Keys(doubts)) {
		k.warn(k.doubtCode(), topic, "%s", secret.Of(ctx).Scrub(doubts[topic]))
	}
}

// say prints a line for the user at the start of the job, about how the Python code is run.
func (k *code) say(format string, args ...any) {
	if k.host.job.Notice != nil {
		_, _ = fmt.Fprintf(k.host.job.Notice, "%s %s: %s\n", k.part, k.path, fmt.Sprintf(format, args...))
	}
}
