package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"focus/cmd/internal/job/order"
	"focus/cmd/internal/job/starts"
	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/shared"
	"focus/internal/batch/tally"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// errOtherPrompt ends a replayed rollout that sends a prompt to which the run has no logged reply.
var errOtherPrompt = errors.New("the run has no reply to this prompt: the environment gives another answer than in the run, a part of replies/ is lost, or the run is from a release with other rules")

// PlanReplay returns the job of the run in dir, to play rollouts again with [Live.Replay]. The model
// is not needed.
func PlanReplay(r *Registry, dir string, set ...string) (*Plan, error) {
	old, err := rundir.Read(dir)
	if err != nil {
		return nil, fmt.Errorf("replay: read %s: %w", rundir.RunName, err)
	}
	if old.Driven {
		return nil, fmt.Errorf("replay: %w; focus inspect and focus view show its rollouts", errNoReplies)
	}
	p, err := Parse(r, rundir.RunName+" of "+dir, old.Config, set)
	if err != nil {
		return nil, err
	}
	if err := p.Reuse(dir, ""); err != nil {
		return nil, err
	}
	p.reused.replay = true
	p.rootWeights = p.reused.run.RootWeights
	// Failed rollouts are shown too, so the job neither gives up nor waits for a server.
	p.Config.Run.GiveUpAfter = -1
	p.Config.Run.OutageWait = -1
	return p, nil
}

// Replay plays a task of the run again and returns the end of one of its rollouts. It writes nothing
// to the run.
func (l *Live) Replay(ctx context.Context, row *dataset.Sample) (end rollout.State, err error) {
	task, err := l.Schedule.taskOf(row)
	if err != nil {
		return end, err
	}
	dir, err := os.MkdirTemp("", "focus-replay")
	if err != nil {
		return end, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	log, err := l.store.openLog(dir)
	if err != nil {
		return end, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	log.SameEnv = true
	c := l.engine(log, l.newAdviser(tally.TotalsFrom(tally.Tally{})))
	if l.Algorithm.SearchMemory().IsUsed() {
		memory, err := l.Schedule.memoryOf(row.TreeID)
		if err != nil {
			return end, err
		}
		c.Memory = func(rollout.Task) engine.Memory { return memory }
	}
	for _, s := range c.Sources {
		goOnAfterErrors(s)
	}
	played := &listSink{}
	runErr := engine.Run(ctx, c, &listFeed{[]rollout.Task{task}}, played)
	for _, g := range *played {
		for n := range g.Tree.Nodes() {
			if n.State.Done() && c.Seed.Rollout(g.Tree.Task, n.State.Branch) == row.RolloutID {
				return n.State, nil
			}
		}
	}
	return end, errors.Join(fmt.Errorf("rollout %s was not replayed: its search tree is different now", row.RolloutID), runErr)
}

// goOnAfterErrors lets a replay show a group in which the user's code breaks. The stored job can lack the on_error under
// which that group was written, because a resume may add the key.
func goOnAfterErrors(s *engine.Source) {
	s.EnvOnError = cmp.Or(s.EnvOnError, scoring.OnErrorSkip)
	for i := range s.Rewards {
		s.Rewards[i].OnError = cmp.Or(s.Rewards[i].OnError, scoring.OnErrorSkip)
	}
}

// taskOf returns the task of a stored training sequence, with the prefix of given turns that the task had in the run.
func (sc *Schedule) taskOf(row *dataset.Sample) (rollout.Task, error) {
	picks := sc.Order()
	for range sc.Planned {
		p := picks.Next()
		if sc.treeOf(p) != row.TreeID {
			continue
		}
		s := sc.sources[p.Source]
		t, err := s.task(p.Row, p.Epoch)
		if err != nil || sc.plan.seed().Tree(t) != row.TreeID {
			continue
		}
		// In a reverse curriculum, the start of a task moves with the rewards of its earlier groups. So only the stored
		// training sequence says where this group began.
		if row.GivenTurns > 0 && t.Solved == nil && s.Plan.Config.Tasks.Start.Own {
			t.Solved, err = sc.ownStart(row.TreeID)
			if err != nil {
				return t, err
			}
		}
		if row.GivenTurns == 0 {
			t.Solved = nil
		} else if t.Solved != nil {
			t.Solved = &rollout.Solved{Messages: t.Solved.Messages, Turns: int(row.GivenTurns), Proven: true}
		}
		return t, nil
	}
	return rollout.Task{}, fmt.Errorf("the job no longer has task %s: its dataset has changed", row.TaskID)
}

// memoryOf returns what the earlier groups of the run had left for one of its trees. Without it, the search would grow
// another tree.
func (sc *Schedule) memoryOf(tree rollout.TreeID) (m engine.Memory, err error) {
	written, err := sc.sources.storedOutcomes(sc.plan.reused.dir, func() bool { return false })
	if err != nil {
		return m, err
	}
	var earlier []Outcome
	states := map[order.Place]string{}
	picks := sc.Order()
	for position := range sc.Planned {
		p := picks.Next()
		id := sc.treeOf(p)
		if id == tree {
			for _, o := range earlier[:shared.Visible(position)] {
				m.Shared = m.Shared.With(o.Additions)
			}
			m.State = states[p.Place()]
			break
		}
		earlier = append(earlier, written[id])
		states[p.Place()] = cmp.Or(written[id].CreditState, states[p.Place()])
	}
	return m, nil
}

// treeOf returns the id of a pick's tree, or "" if its row cannot be read.
func (sc *Schedule) treeOf(p order.Pick) rollout.TreeID {
	s := sc.sources[p.Source]
	if key, ok := s.keyOnly(p.Row, p.Epoch); ok {
		return sc.plan.seed().Tree(key)
	}
	t, err := s.task(p.Row, p.Epoch)
	if err != nil {
		return ""
	}
	return sc.plan.seed().Tree(t)
}

// ownStart returns the prefix of a group that began within an earlier success of its own task, as tasks.start.own
// allows. Each rollout of the group begins with that prefix, so it is read from the group's training sequences.
func (sc *Schedule) ownStart(tree rollout.TreeID) (*rollout.Solved, error) {
	run, err := dataset.Read(sc.plan.reused.dir)
	if err != nil {
		return nil, err
	}
	var rows []*dataset.Sample
	for s, err := range run.Samples() {
		if err != nil {
			return nil, err
		}
		if s.TreeID != tree {
			continue
		}
		rows = append(rows, s)
		if !s.IsLastRow {
			continue
		}
		if solved := starts.Beginning(rows); solved != nil {
			return solved, nil
		}
		rows = nil
	}
	return nil, errors.New("the group began within a success of its task, and none of its training sequences has these turns as messages that can be replayed")
}

// listSink collects the groups that the engine writes, in memory.
type listSink []engine.Group

func (k *listSink) Write(g engine.Group) error {
	*k = append(*k, g)
	return nil
}
func (k *listSink) Flush() error { return nil }

// listFeed gives the engine a fixed list of tasks.
type listFeed struct{ tasks []rollout.Task }

func (l *listFeed) Done(rollout.TaskID, error) {}

func (l *listFeed) Next(context.Context) (t rollout.Task, err error) {
	if len(l.tasks) == 0 {
		return t, io.EOF
	}
	t, l.tasks = l.tasks[0], l.tasks[1:]
	return t, nil
}
