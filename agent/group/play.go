package group

import (
	"cmp"
	"context"
	"fmt"
	"io"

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
// environment, the value or the search still breaks, Play cancels the other rollouts. It returns that error and no tree,
// because the rollouts that were left would be a biased sample. It does not wait for a server that is gone.
func (p *Player) Play(ctx context.Context, task rollout.Task) (*search.Tree, error) {
	if p.source == nil {
		return nil, errNotMade
	}
	playing, stop := context.WithCancel(ctx)
	defer stop()
	run := &oneTask{task: task, stop: stop}
	c := p.engineConfig(task, watcher{task: run})
	// The engine leaves an unfinished task in its log for a resume. Here none follows, so the environment must clean up.
	defer c.Log.Forget(task.Key())
	err := engine.Run(playing, c, run, run)
	if run.tree == nil {
		err = cmp.Or(ctx.Err(), err, run.dropped)
	}
	err = cmp.Or(run.broken, err)
	if run.starved != "" {
		err = cmp.Or(err, fmt.Errorf("search %s: the budget of %s is too small for one expansion", p.strategy.Name, run.starved))
	}
	if err != nil {
		return nil, fmt.Errorf("search task %s: %w", task.ID, err)
	}
	return run.tree, nil
}

// engineConfig has no estimator, because [Player.Rows] gets one later.
func (p *Player) engineConfig(task rollout.Task, o events.Observer) engine.Config {
	return engine.Config{
		Seed: p.seed, Sources: map[string]*engine.Source{task.Source: p.source}, Strategy: p.strategy, Values: p.values,
		Policy: p.policy, Log: replies.InMemory(),
		Concurrency: wiring.DefaultConcurrency, Retries: wiring.DefaultRetries, OutageWait: &blame.OutageWait{Limit: -1},
		Observer: o,
		// Like a worker, this engine sees only a part of the run. One task whose prompt is too long must not end it.
		Worker: true,
	}
}

// oneTask is the feed, the sink and the observer of the group in a run with one task.
type oneTask struct {
	events.DiscardGroup
	task    rollout.Task
	isGiven bool
	// tree is the result. If it is nil, dropped says why.
	tree    *search.Tree
	dropped error
	// broken is the first error that has ended a rollout or the search in its last try. stop then ends the run.
	broken error
	stop   context.CancelFunc
	// starved is the limit of a budget that had no room for the first expansion.
	starved string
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

// Observe reads only events that come from the goroutine of [engine.Run], so it needs no lock.
func (o *oneTask) Observe(event events.OfGroup) {
	switch event := event.(type) {
	case events.Expanded:
		// A rollout that the agent itself has marked as failed, as when its prompt is too long, has no error.
		if f := event.Failure; f != nil && f.Err != nil && o.broken == nil {
			o.broken = f.Err
			o.stop()
		}
	case events.Completed:
		// The budget cannot be checked earlier, because a [search.Func] asks for its first expansion only while it runs.
		o.starved = event.Starved
	}
}

// watcher sends the events of the group to its task. It ignores the engine's warnings of broken code, because Play
// returns the code's own error.
type watcher struct {
	events.Discard
	task *oneTask
}

func (w watcher) Begin(context.Context, events.Group) events.GroupObserver { return w.task }
