package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/internal/fault/backoff"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/policy"
)

// ErrNoOwner says that a worker has waited in vain.
var ErrNoOwner = errors.New("the coordinator of the run has not answered")

// UnfitError says that a worker cannot play the job. It has taken nothing.
type UnfitError struct{ error }

func (e UnfitError) Unwrap() error { return e.error }

var errEnded = errors.New("the job is complete")

// WorkerConfig describes a worker.
type WorkerConfig struct {
	URL      string
	Access   queue.Access
	Registry *job.Registry
	// Dir has its log of replies and the owner's files. Default: the first free folder in the user's cache.
	Dir string
	// Name is shown in its line. Default: the names of the machine and of Dir.
	Name string
	// Set overrides keys of the job that do not change its rows.
	Set []string
	// Wait is how long it waits for an owner that does not answer.
	Wait time.Duration
	// Notice gets lines for the user, from several goroutines.
	Notice io.Writer
	// Warnings receives the warnings of the worker and of its jobs. It can be nil.
	Warnings *notice.Channel
	// Watch is told what the worker does, at least once a second while it has a coordinator. It can be nil.
	Watch func(Activity)
}

// Worked counts what a worker has done.
type Worked struct {
	Groups  int
	Replies replies.Counts
}

type worker struct {
	WorkerConfig
	Worked
	queue *queue.Queue
	// home is the working directory at the start.
	home, host string
	// news rings when the owner has new orders.
	news alarm
	// joined is the last run that it has joined. complete ends the worker; it is nil beside the main job.
	joined   string
	complete func()
	// policy and mirror are set for a job beside the main one.
	policy policy.Policy
	mirror string
}

// Work plays tasks until the job is complete. When ctx ends, it hands them back and returns the error of ctx.
// If the job has files, the process changes its working directory to their copy.
func Work(ctx context.Context, c WorkerConfig) (_ Worked, err error) {
	w := &worker{WorkerConfig: c, news: make(alarm, 1)}
	lock, err := w.prepareDir()
	if err != nil {
		return Worked{}, UnfitError{err}
	}
	defer func() { err = errors.Join(err, os.Chdir(w.home), lock.Close()) }()
	if err := w.connect(ctx); err != nil {
		return Worked{}, err
	}
	defer w.queue.Close()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	w.complete = func() { end(errEnded) }
	err = signalEnd.Notify(ctx, w.queue, w.complete)
	if err == nil {
		err = w.work(ctx)
	}
	if context.Cause(ctx) == errEnded {
		err = w.clear("")
	}
	return w.Worked, err
}

func (w *worker) connect(ctx context.Context) error {
	var refusal error
	err := w.retry(ctx, func() (err error) {
		w.queue, err = queue.Dial(w.URL, w.Access)
		if errors.Is(err, queue.ErrUnencrypted) {
			err = fmt.Errorf("%w. %sadd the flag --unencrypted", err, useTLS)
		}
		if err != nil && !errors.Is(err, queue.ErrUnreachable) {
			refusal = UnfitError{err}
			err = nil
		}
		return err
	})
	return cmp.Or(refusal, err)
}

// work joins one owner after the other.
func (w *worker) work(ctx context.Context) error {
	if err := signalOrders.Notify(ctx, w.queue, w.news.ring); err != nil {
		return err
	}
	var outage outageWait
	for {
		s, err := w.join(ctx)
		if err != nil {
			return err
		}
		began := time.Now()
		s.waited = outage.waited
		if s.welcome.Queue != "" {
			w.playAhead(ctx, s)
		} else {
			w.joined = s.welcome.Run
			if err := s.run(ctx); err != nil {
				return err
			}
		}
		if s.metOutage {
			outage.pause(ctx, began)
		} else {
			outage = outageWait{}
		}
	}
}

// playAhead plays an evaluation that comes before the main job. A worker that cannot play it waits for its end.
func (w *worker) playAhead(ctx context.Context, s *session) {
	s.worker = new(*w)
	s.queue = w.queue.Beside(s.welcome.Queue)
	err := s.run(ctx)
	if err == nil {
		return
	}
	w.warnOfNoEvaluation(err)
	for sleep(ctx, time.Second, w.news) {
		if _, err := callPing.Ask(ctx, s.queue, none{}); err != nil {
			return
		}
	}
}

// join waits until an owner has a job.
func (w *worker) join(ctx context.Context) (*session, error) {
	h := hello{Member: rand.Text(), Name: w.Name, Build: build()}
	for ; ; sleep(ctx, time.Second, w.news) {
		var s *session
		var unfit error
		err := w.retry(ctx, func() error {
			theirs, err := callHello.Ask(ctx, w.queue, h)
			w.lookForEnd(ctx)
			unfit = sameBuild(h.Build, theirs)
			if err != nil || unfit != nil {
				return err
			}
			p, err := callJoin.Ask(ctx, w.queue, h)
			s = nil
			if err != nil || p == nil {
				return err
			}
			s = &session{worker: w, state: stateJoining}
			return w.unpack(ctx, *p, &s.welcome)
		})
		if err != nil || s != nil {
			return s, err
		}
		if unfit != nil {
			return nil, UnfitError{unfit}
		}
	}
}

// lookForEnd ends a worker that has missed the end of its run.
func (w *worker) lookForEnd(ctx context.Context) {
	if w.complete != nil && w.joined != "" && w.queue.Ended(ctx, w.joined) {
		w.complete()
	}
}

func (w *worker) unpack(ctx context.Context, p queue.Parcel, into any) error {
	defer w.queue.Drop(ctx, p)
	return w.queue.Unpack(ctx, p, into)
}

// retry calls try until it works, or until it has failed for the time Wait.
func (w *worker) retry(ctx context.Context, try func() error) error {
	var first time.Time
	for n := 0; ctx.Err() == nil; n++ {
		err := try()
		first = cmp.Or(first, time.Now())
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
		case w.queue != nil && w.queue.Err() != nil:
			return UnfitError{w.queue.Err()}
		case time.Since(first) >= w.Wait:
			return fmt.Errorf("%w for %s (--wait): %w", ErrNoOwner, w.Wait, err)
		case n == 8: // after a few seconds, so that a short gap is not mentioned
			w.notify("waiting for the coordinator of the run, up to %s: %v", w.Wait, err)
		}
		sleep(ctx, backoff.Doubling{First: 20 * time.Millisecond, Longest: time.Second}.Delay(n, 0), nil)
	}
	return ctx.Err()
}

func (w *worker) warnOfNoEvaluation(why error) {
	w.Warnings.WarnEach(notice.WorkerFailed, fmt.Sprintf("this worker takes no part in an evaluation: %v", why))
}

func (w *worker) notify(format string, args ...any) {
	_, _ = fmt.Fprintf(w.Notice, format+"\n", args...) // a worker needs no reader
}
