package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"focus/internal/engine"
	"focus/internal/rundir"
	"focus/internal/tally"
	"focus/rollout"
)

// errOtherPrompt ends a rollout that is played again and does not go as before.
var errOtherPrompt = errors.New("the run has no reply to this prompt: the environment gives another answer than in the run, or a part of replies/ is lost")

// PlanReplay returns the job of the run in dir, to play rollouts again with [Live.Replay]. The model
// is not needed.
func PlanReplay(r *Registry, dir string) (*Plan, error) {
	old, err := rundir.Read(dir)
	if err != nil {
		return nil, fmt.Errorf("replay: read %s: %w", rundir.RunName, err)
	}
	p, err := Parse(r, rundir.RunName+" of "+dir, old.Config, nil)
	if err != nil {
		return nil, err
	}
	if err := p.Reuse(dir, ""); err != nil {
		return nil, err
	}
	p.reused.replay = true
	p.Config.Run.GiveUpAfter = -1 // failed rollouts are shown too
	return p, nil
}

// Replay plays a task of the run again and returns the end of one of its rollouts. It writes nothing
// to the run.
func (l *Live) Replay(ctx context.Context, id rollout.TaskID, which rollout.RolloutID) (end rollout.State, err error) {
	at := slices.IndexFunc(l.Tasks, func(t rollout.Task) bool { return t.ID == id })
	if at < 0 {
		return end, fmt.Errorf("the job no longer has task %s: its data set has changed", id)
	}
	dir, err := os.MkdirTemp("", "focus-replay")
	if err != nil {
		return end, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	log, err := l.openLog(dir)
	if err != nil {
		return end, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	log.SameEnv = true
	c, played := l.engine(log, tally.TotalsFrom(tally.Tally{})), &kept{}
	ended := engine.Run(ctx, c, &list{l.Tasks[at : at+1]}, played)
	for _, g := range *played {
		for n := range g.Tree.Nodes() {
			if n.State.Done() && c.Seed.Rollout(g.Tree.Task, n.State.Branch) == which {
				return n.State, nil
			}
		}
	}
	return end, errors.Join(fmt.Errorf("rollout %s was not played again: its search tree is different now", which), ended)
}

// kept is a sink that keeps its groups.
type kept []engine.Group

func (k *kept) Write(g engine.Group) error { *k = append(*k, g); return nil }
func (k *kept) Flush() error               { return nil }
