package reward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/client/child"
	"focus/internal/fault/blame"
)

// CommandConfig names a program that scores rollouts.
type CommandConfig struct {
	// Command is the program and its arguments, such as [node, score.js]. It keeps running,
	// reads one request from each line of its standard input, and writes each answer at once
	// as one line to its standard output. Required.
	Command []string `yaml:"command"`
	// Timeout is the time limit of one request. Default 1m.
	Timeout time.Duration `yaml:"timeout" resume:"free"`
	// Compares says that the program compares the rollouts of a task with each other. Default false.
	Compares bool `yaml:"compares"`
	// Workers is how many copies of the program run at the same time. Default: the number of
	// cores.
	Workers int `yaml:"workers" resume:"free"`
	// Pictures adds the file of each image to the messages of a request, as a data URI. Default false: they have only
	// its hash, its size and its place.
	Pictures bool `yaml:"pictures"`
	// Outage is a regular expression for more errors that mean that a service is down. Such a rollout gets
	// no reward. Default: only the usual connection errors.
	Outage string `yaml:"outage"`
	// NotOutage is a regular expression for errors that the model caused, although they look like an
	// outage or a missing package. Set it if the model chooses addresses. Default: none.
	NotOutage string `yaml:"not_outage"`
}

// Validate reports all invalid keys at once.
func (c CommandConfig) Validate() error {
	err := blame.CheckPatterns(c.Outage, c.NotOutage)
	errs := []error{err, notNegative("timeout", c.Timeout), notNegative("workers", c.Workers)}
	if len(c.Command) == 0 {
		errs = append(errs, errors.New("command: missing; give the program and its arguments, such as [node, score.js]"))
	}
	return errors.Join(errs...)
}

// Command returns a reward that a program computes. The package doc has the form of requests
// and answers. The program starts with the first rollout that it scores.
func Command(c CommandConfig) (Reward, error) {
	if err := c.Validate(); err != nil {
		return Reward{}, err
	}
	if _, err := exec.LookPath(c.Command[0]); err != nil {
		return Reward{}, fmt.Errorf("command: %w", err)
	}
	c.Timeout, c.Workers = cmp.Or(c.Timeout, time.Minute), cmp.Or(c.Workers, runtime.GOMAXPROCS(0))
	r := &programs{cfg: c, free: make(chan *worker, c.Workers), code: child.CodeOf(c.Command)}
	r.outages = blame.Outages{AddText: c.Outage, RemoveText: c.NotOutage}
	for range c.Workers {
		r.free <- &worker{programs: r}
	}
	return Reward{Name: "command", Input: Sample.Answer, Score: r.score, Compares: r.cfg.Compares, Code: r.code, Close: sync.OnceValue(r.close)}, nil
}

// programs are the workers of a command.
type programs struct {
	cfg  CommandConfig
	free chan *worker // closed by close
	// answered says that the program has answered a request.
	answered atomic.Bool
	code     child.Code
	outages  blame.Outages
	gate     timelimit.Gate
}

func (r *programs) score(ctx context.Context, samples []Sample) []Score {
	return ask(samples, r.cfg.Compares, func(samples []Sample) ([]Score, *fault) {
		select {
		case w, ok := <-r.free:
			if !ok {
				return nil, &fault{Failure: broke(CauseCrashed, "the reward is closed")}
			}
			defer func() { r.free <- w }()
			scores, failed := w.score(ctx, samples)
			if failed == nil {
				return scores, nil
			}
			// A program that has never answered in time may never do it. To wait for each sample
			// would only delay the error.
			hangs := failed.Cause == CauseTimeLimit && !r.answered.Load()
			return nil, &fault{Failure: failed, sample: !hangs && blame.Of(failed) != blame.Job && ctx.Err() == nil}
		case <-ctx.Done():
			return nil, &fault{Failure: broke(CauseTimeLimit, "%v", ctx.Err())}
		}
	})
}

// close waits for the requests in progress and ends all programs.
func (r *programs) close() error {
	errs := make([]error, r.cfg.Workers)
	var all sync.WaitGroup
	for i := range errs {
		w := <-r.free
		all.Go(func() { errs[i] = w.end(grace) })
	}
	all.Wait()
	close(r.free)
	return errors.Join(errs...)
}

// grace is how long a program may take to end after its input has ended.
const grace = 2 * time.Second
