package training

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// call is a call that plays the trainer's own rows. Its context ends when it is over.
type call struct {
	ctx context.Context
	end context.CancelCauseFunc
	// unfinished counts its groups that still play or wait.
	unfinished int
	// acrossUpdates says that pauses and updates do not wait for it.
	acrossUpdates bool
}

var errFinished = errors.New("all groups are finished")

func (c *call) finished() {
	c.unfinished--
	if c.unfinished == 0 {
		c.end(errFinished)
	}
}

// open adds a call to the open calls, until the result is called.
func (s *Session) open(ctx context.Context, c *call) (done func()) {
	c.ctx, c.end = context.WithCancelCause(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls[c] = true
	s.tick()
	if s.ended != nil {
		c.end(s.ended)
	}
	return func() {
		c.end(nil)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.calls, c)
		s.tick()
	}
}

func checkRowCount(rows []json.RawMessage) error {
	if len(rows) < 1 || len(rows) > MaxGroups {
		return fmt.Errorf("rows: there are %d, and must be from 1 to %d", len(rows), MaxGroups)
	}
	return nil
}

// Play plays the trainer's own rows with the present weights, and returns a group for each, in their
// order. source is empty unless the job has a mixture. number is 0, or the trainer's number for this call.
func (s *Session) Play(ctx context.Context, source string, rows []json.RawMessage, number uint) (batch *Batch, err error) {
	if err := checkRowCount(rows); err != nil {
		return nil, err
	}
	began := time.Now()
	// Updates wait for this call, so all its rows have one version and none of its groups is stale.
	err = s.WithPolicy(ctx, func(policy.Policy) error {
		c := &call{}
		defer s.open(ctx, c)()
		groups, err := s.playRows(ctx, c, source, rows, number)
		if err != nil {
			return err
		}
		batch, err = s.deliver(groups, began)
		return err
	})
	return batch, err
}

// playRows returns a finished group for each row of an open call.
func (s *Session) playRows(ctx context.Context, c *call, source string, rows []json.RawMessage, number uint) ([]*group, error) {
	tasks, err := s.tasksOf(ctx, source, rows, number)
	if err != nil {
		return nil, err
	}
	s.change(func() { s.playable = true }) // so that workers can join
	if err := s.run.CheckOnWorkers(ctx, tasks); err != nil {
		return nil, err
	}
	s.asked.Add(int64(len(tasks)))
	defer s.asked.Add(-int64(len(tasks)))
	c.unfinished = len(tasks)
	groups := make([]*group, len(tasks))
	for i, t := range tasks {
		groups[i] = &group{call: c, task: t}
	}
	s.change(func() {
		seen := s.schedule.shared.beginBatch(source)
		for _, g := range groups {
			g.shared = s.schedule.shared.visit(seen)
		}
		s.trainerQueue = append(s.trainerQueue, groups...)
	})
	<-c.ctx.Done()
	if context.Cause(c.ctx) != errFinished {
		s.change(func() { s.discardCreditVisits(creditVisitsOf(groups)) })
		return nil, context.Cause(c.ctx)
	}
	return groups, nil
}

// maxShortages is how often the check of some rows may find the host without room for a sandbox.
const maxShortages = 30

// tasksOf reads and checks rows of the trainer. A check can need a sandbox while the open groups hold all of them.
func (s *Session) tasksOf(ctx context.Context, source string, rows []json.RawMessage, number uint) ([]rollout.Task, error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	pauses := backoff.Doubling{First: 200 * time.Millisecond, Longest: 10 * time.Second}
	for try := 0; ; try++ {
		tasks, err := s.run.TasksOf(ctx, source, rows, number)
		if !blame.IsShortage(err) || try == maxShortages {
			return tasks, err
		}
		if err := pauses.Wait(ctx, try, 0); err != nil {
			return nil, err
		}
	}
}

// deliver makes a batch of the finished groups of a call, and records it as a step.
func (s *Session) deliver(groups []*group, began time.Time) (batch *Batch, err error) {
	s.change(func() {
		batch = s.batchOf(groups, began)
		for _, g := range groups {
			g.result.outcome.Learn(g.start)
			g.credit.settle()
		}
	})
	return batch, s.record(batch.Step)
}
