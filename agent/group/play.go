package group

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"focus/internal/batch/engine"
	"focus/internal/batch/events"
	"focus/internal/batch/wiring"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
)

// Play searches one task with the engine, and returns its tree. The sessions of the environment are closed when it
// returns.
//
// A rollout that breaks is tried again as in a job, with the replies that it already has. If the policy, the
// environment, the value or the search still breaks, Play returns that error and no tree, because the rollouts that
// were left would be a biased sample. It does not wait for a server that is gone.
func (p *Player) Play(ctx context.Context, task rollout.Task) (*search.Tree, error) {
	if p.source == nil {
		return nil, errNotMade
	}
	run := &oneTask{task: task}
	err := engine.Run(ctx, p.engineConfig(task), run, run)
	if run.tree == nil {
		err = cmp.Or(ctx.Err(), err, run.dropped)
	} else {
		err = cmp.Or(firstError(run.tree), err, p.checkBudget(run.tree))
	}
	if err != nil {
		return nil, fmt.Errorf("search task %s: %w", task.ID, err)
	}
	return run.tree, nil
}

// engineConfig has no estimator, because [Player.Rows] gets one later.
func (p *Player) engineConfig(task rollout.Task) engine.Config {
	return engine.Config{
		Seed: p.seed, Sources: map[string]*engine.Source{task.Source: p.source}, Strategy: p.strategy, Values: p.values,
		Policy: p.policy, Log: replies.InMemory(),
		Concurrency: wiring.DefaultConcurrency, Retries: wiring.DefaultRetries, OutageWait: &blame.OutageWait{Limit: -1},
		FlushAfter: func() time.Duration { return 0 },
		// Without an observer, broken code would stop the run with a warning. Play returns the code's own error.
		Observer: events.Discard{},
		// Like a worker, this engine sees only a part of the run. One task whose prompt is too long must not end it.
		Worker: true,
	}
}

// oneTask is the feed and the sink of a run with one task.
type oneTask struct {
	task    rollout.Task
	isGiven bool
	// tree is the result. If it is nil, dropped says why.
	tree    *search.Tree
	dropped error
}

func (o *oneTask) Next(context.Context) (rollout.Task, error) {
	if o.isGiven {
		return rollout.Task{}, io.EOF
	}
	o.isGiven = true
	return o.task, nil
}

func (o *oneTask) Done(_ rollout.TaskID, err error) { o.dropped = err }

func (o *oneTask) Write(g engine.Group) error {
	o.tree = g.Tree
	return nil
}

func (*oneTask) Flush() error { return nil }

// firstError returns an error that has ended a rollout of the tree in its last try, or nil. A rollout that the agent
// itself has marked as failed, as when its prompt is too long, has no such error.
func firstError(t *search.Tree) error {
	for n := range t.Nodes() {
		if n.Failure != nil && n.Failure.Err != nil {
			return n.Failure.Err
		}
	}
	return nil
}

// checkBudget returns an error if a tree is empty, and the budget has no room for a rollout. It cannot be checked
// earlier, because a [search.Func] asks for its first expansion only while it runs.
func (p *Player) checkBudget(t *search.Tree) error {
	if t.Len() > 1 {
		return nil
	}
	one := search.Group{Size: 1}.Strategy()
	one.Budget = p.strategy.Budget
	s, err := search.New(search.NewTree(t.ID, t.Task), one, search.Config{Bound: p.source.Bound})
	if err != nil {
		return err
	}
	if axis, _ := s.Starved(); axis != "" {
		return fmt.Errorf("search %s: the budget of %s is too small for one expansion", p.strategy.Name, axis)
	}
	return nil
}
