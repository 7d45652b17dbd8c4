package program

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"sync"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// RolloutQueue hands out rollouts to programs that focus does not start. It is safe for concurrent use.
type RolloutQueue struct {
	waiting chan *offer
	// taken has the rollouts that are offered or running, as an [offer] by its id.
	taken sync.Map
	// createdAt is when the queue was made, which is before the first rollout.
	createdAt time.Time
}

// offer is a rollout that is handed out. arguments is what its program gets, and ended receives how that program has
// ended.
type offer struct {
	arguments map[string]any
	ended     chan exit
}

// NewRolloutQueue returns a queue without rollouts.
func NewRolloutQueue() *RolloutQueue {
	return &RolloutQueue{waiting: make(chan *offer), createdAt: time.Now()}
}

// Take waits until the job plays a rollout, and returns its id, task, address and key. The time limit of the rollout
// runs from then.
func (q *RolloutQueue) Take(ctx context.Context) (map[string]any, error) {
	select {
	case o := <-q.waiting:
		return o.arguments, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Ending says how a program has ended a rollout. It is the body of POST /v1/rollouts/end, and only ID is required.
type Ending struct {
	ID     string              `json:"id"`
	Reward *float64            `json:"reward"`
	Agents rollout.AgentScores `json:"agents"`
	Output string              `json:"output"`
	// Error says why the program has failed. Traceback is the Python traceback of its exception.
	Error     string `json:"error"`
	Traceback string `json:"traceback"`
	// Retry says that the rollout must not be scored.
	Retry bool `json:"retry"`
}

// End ends a rollout that was taken.
func (q *RolloutQueue) End(e Ending) error {
	if err := errors.Join(checkReward(e.Reward), scoring.CheckAgents(e.Agents, 1)); err != nil {
		return err
	}
	o, ok := q.taken.LoadAndDelete(e.ID)
	if !ok {
		return errors.New("the rollout is over, so its reward is not used: it was ended before, reached player.timeout, or the job has stopped")
	}
	end := exit{reward: e.Reward, agents: e.Agents, output: e.Output, failure: e.Error, stderr: e.Traceback}
	if e.Reward == nil && e.Agents == nil && e.Output != "" {
		end.noReward = "the rollout was ended with an output only"
	}
	if e.Retry {
		end.code = exitUnscored
		end.failure = cmp.Or(e.Error, "it has ended the rollout with retry")
	}
	o.(*offer).ended <- end
	return nil
}

// crash describes an exception of a program that focus has not started, for package blame.
func (q *RolloutQueue) crash(end exit) blame.Crash {
	return blame.Crash{
		Stderr: end.stderr, Python: true, Source: beginningOf,
		// The client gives each message one line, so the text has no traceback of another process.
		Begins: func(string) bool { return true },
		// A name that is no file counts as a file of the job, because the cells of a notebook have such names.
		OfJob: func(file string) bool {
			info, err := os.Stat(file)
			return err != nil || !info.ModTime().After(q.createdAt)
		},
	}
}

// handOut offers a rollout in the job's queue, and waits until a trainer's program takes it.
func (p *Player) handOut(ctx context.Context, t *execution) (process, error) {
	q := p.job.Rollouts
	id := rand.Text()
	arguments, err := p.arguments(t)
	if err != nil {
		return process{}, err
	}
	o := &offer{arguments: arguments, ended: make(chan exit, 1)}
	o.arguments["id"] = id
	q.taken.Store(id, o)
	context.AfterFunc(ctx, func() { q.taken.Delete(id) })
	select {
	case q.waiting <- o:
	case <-ctx.Done():
		return process{}, ctx.Err()
	}
	began := time.Now()
	return process{
		used: func() time.Duration { return time.Since(began) },
		wait: func() exit {
			select {
			case end := <-o.ended:
				return end
			case <-ctx.Done():
				return exit{err: ctx.Err()}
			}
		},
	}, nil
}
