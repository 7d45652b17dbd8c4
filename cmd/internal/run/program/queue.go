package program

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"focus/internal/agentscore"
	"focus/rollout"
)

// RolloutQueue hands out rollouts to programs that focus does not start. It is safe for concurrent use.
type RolloutQueue struct {
	waiting chan *offer
	// taken has the offers by their ids.
	taken sync.Map
}

type offer struct {
	arguments map[string]any
	ended     chan exit
}

// NewRolloutQueue returns a queue without rollouts.
func NewRolloutQueue() *RolloutQueue { return &RolloutQueue{waiting: make(chan *offer)} }

// Take waits until the job plays a rollout, and returns its id, task, address and key. Its time begins then.
func (q *RolloutQueue) Take(ctx context.Context) (map[string]any, error) {
	select {
	case o := <-q.waiting:
		return o.arguments, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// End ends a rollout with its reward and those of its agents, which may be nil, and with the output and the error of
// its program, which may be empty.
func (q *RolloutQueue) End(id string, reward *float64, agents rollout.AgentScores, output, failure string) error {
	if err := errors.Join(checkReward(reward), agentscore.Check(agents, 1)); err != nil {
		return err
	}
	o, ok := q.taken.LoadAndDelete(id)
	if !ok {
		return errors.New("the rollout is over, so its reward is not used: it was ended before, reached player.timeout, or the job has stopped")
	}
	end := exit{reward: reward, agents: agents, output: output, failure: failure}
	if reward == nil && agents == nil && output != "" {
		end.noReward = "the rollout was ended with an output only"
	}
	o.(*offer).ended <- end
	return nil
}

// handOut waits until somebody takes the rollout.
func (p *Player) handOut(ctx context.Context, t *execution) (process, error) {
	q := p.job.Rollouts
	id := rand.Text()
	o := &offer{arguments: p.arguments(t), ended: make(chan exit, 1)}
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
