package training

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"focus/internal/batch/rundir"
	"focus/policy"
	"focus/rollout"
)

var errRolledBack = errors.New("a state was loaded while the groups were generated, so their tokens may come from weights that the trainer has given up: ask for them again")

// PlayAcrossUpdates is like [Session.Play], but pauses and updates do not wait for it. Its replies go on with the
// new weights, and the trainer decides what is too stale. During a pause or an update, it waits for their end.
// It fails if a move of the weights fails, or if a state is loaded, before its groups have finished.
//
// It records no step. The batch has the figures of each group, which the trainer passes to [Session.RecordStep] when it
// trains or drops that group.
func (s *Session) PlayAcrossUpdates(ctx context.Context, source string, rows []json.RawMessage, number uint) (*Batch, error) {
	began := time.Now()
	groups, err := s.groupsAcrossUpdates(ctx, source, rows, number)
	if err != nil {
		return nil, err
	}
	b := s.newBatch(groups)
	b.figures, err = figuresText(groups)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.batchMetrics(groups, s.schedule.updates, dropCounts{})
	m.seconds(accountOf(groups))
	last := slices.MaxFunc(groups, func(a, b *group) int { return a.result.scored.Compare(b.result.scored) })
	m[rundir.HandOver] = time.Since(last.result.scored).Seconds()
	m["wait_s"] = time.Since(began).Seconds()
	b.Step = rundir.Step{Life: s.life.Number, Updates: s.schedule.updates, Version: s.weights.Version, Metrics: m, Taken: treesOf(groups)}
	return b, nil
}

// CheckRows refuses rows as [Session.Play] would, and plays none. The first rows of a source decide whether it has
// tools, and whether a reward finds its columns. So a trainer that plays one row at a time first shows its whole batch.
func (s *Session) CheckRows(ctx context.Context, source string, rows []json.RawMessage, number uint) error {
	if err := checkRowCount(rows); err != nil {
		return err
	}
	return s.WithPolicy(ctx, func(policy.Policy) error {
		_, err := s.tasksOf(ctx, source, rows, number)
		return err
	})
}

func (s *Session) groupsAcrossUpdates(ctx context.Context, source string, rows []json.RawMessage, number uint) ([]*group, error) {
	if err := checkRowCount(rows); err != nil {
		return nil, err
	}
	if err := s.Ready(ctx); err != nil {
		return nil, err
	}
	if err := s.checkAcrossUpdates(source); err != nil {
		return nil, err
	}
	// The call is open before it looks at the weights. So it either finds that a move has failed, or is ended by it.
	c := &call{acrossUpdates: true}
	defer s.open(ctx, c)()
	// Thousands of calls may wait here for the end of a pause. The gate wakes each of them once, and ensureWeights
	// would wake all of them whenever a group ends.
	if s.weightsGate.Pass(c.ctx, func() error { return nil }) != nil {
		return nil, context.Cause(c.ctx)
	}
	if err := s.ensureWeights(ctx); err != nil {
		return nil, err
	}
	return s.playRows(ctx, c, source, rows, number)
}

// checkAcrossUpdates refuses what learns from each group when it ends. The trainer may train that group after its next
// checkpoint, or never, so the job's state would not belong to that checkpoint.
func (s *Session) checkAcrossUpdates(source string) error {
	if s.run.Algorithm.CreditKeepsState() {
		return errors.New("across_updates: the advantage estimator keeps a state, which cannot follow the trainer's checkpoints while groups are open: use an estimator without a state, or train synchronously")
	}
	if s.run.Algorithm.SearchMemory().IsUsed() {
		return errors.New("across_updates: the search has a memory, `state` or `shared`, which cannot follow the trainer's checkpoints while groups are open: use a search without one, or train synchronously")
	}
	for _, of := range s.run.Sources {
		if of.Plan.Source == source && of.Plan.Config.Tasks.Start.On() {
			return errors.New("across_updates: tasks.start moves the start of each task, which cannot follow the trainer's checkpoints while groups are open: remove tasks.start, or train synchronously")
		}
	}
	return nil
}

// isAcrossUpdates reports whether a task that plays belongs to a call of [Session.PlayAcrossUpdates].
func (s *Session) isAcrossUpdates(t rollout.Task) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.playing[t.Key()]
	return g != nil && g.call != nil && g.call.acrossUpdates
}

// endCallsAcrossUpdates ends those calls, unless all their groups have finished. The caller holds the lock.
func (s *Session) endCallsAcrossUpdates(err error) {
	for c := range s.calls {
		if c.acrossUpdates {
			c.end(err)
		}
	}
}

// taskName names a task in all its draws.
type taskName struct {
	source string
	id     rollout.TaskID
}

// drawAcrossUpdates returns the next draw of a task whose call lets updates pass. Such calls come from many threads.
// Each task has a counter of its own, so that the order of their arrival does not decide their seeds.
//
// These take the upper half of the draws of a life. Where they begin depends on the first version,
// because a plug-in starts a new run after a restart. Otherwise each task would get the seeds of its first epoch again.
func (s *Session) drawAcrossUpdates(t rollout.Task) int {
	name := taskName{t.Source, t.ID}
	s.taskDraws[name]++
	first := int(rollout.DeriveSeed("first draw", string(s.cfg.Version)) % (1 << 34))
	return s.life.Number*rundir.DrawsPerLife + rundir.AcrossUpdates + first + s.taskDraws[name]
}
