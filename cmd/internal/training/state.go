package training

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/order"
	"focus/cmd/internal/job/starts"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/shared"
	"focus/internal/fault/notice"
	"focus/rollout"
)

const stateFormat = 1

// State is what a trainer's checkpoint keeps of its job.
type State struct {
	Format int `json:"format"`
	// Rules is the stamp of the rules under which the training has run so far; see [rundir.Rules].
	Rules int `json:"rules,omitempty"`
	// Tasks is a hash of the tasks and their order. Those before Position were delivered or taught nothing,
	// except Pending: source, row and epoch.
	Tasks    string   `json:"tasks"`
	Position int      `json:"position"`
	Pending  [][3]int `json:"pending"`
	Life     int      `json:"life"`
	Updates  int      `json:"updates"`
	Weights  Weights  `json:"weights"`
	// Memory has the entries of the memory of tasks.
	Memory [][4]int `json:"memory,omitempty"`
	// Sources has two numbers for each source of a mixture: its part of Position, and its places in the batches
	// so far. Without it, the sources took turns in Position.
	Sources [][2]int `json:"sources,omitempty"`
	// Last is a tree of the last batch. By it the run knows which steps a return to this state rolls back.
	Last rollout.TreeID `json:"last,omitempty"`
	// CreditStates has what the search and the credit keep for each task. Each is JSON in a text, so that a checkpoint
	// cannot change it.
	CreditStates map[string]string `json:"credit_states,omitempty"`
	// Shared has the numbers that the searches of all tasks share.
	Shared shared.Values `json:"shared,omitempty"`
	starts.Known
}

// State returns the state after the batches so far, once the run has stored all groups that it counts. It works also
// when the job has ended.
func (s *Session) State() (State, error) {
	st, counted, err := s.snapshot()
	if err != nil {
		return State{}, err
	}
	if err := s.run.Store(counted); err != nil {
		return State{}, fmt.Errorf("the run lacks groups that this state would count as trained, so go on from the last checkpoint: %w", err)
	}
	return st, nil
}

// snapshot returns the state, and the value that s.counted has at the same moment.
func (s *Session) snapshot() (st State, counted int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.begun {
		return State{}, 0, cmp.Or(s.ended, errors.New("the job has not begun"))
	}
	at := s.schedule
	st = State{
		Format: stateFormat, Rules: rundir.Rules, Tasks: s.run.TasksHash, Position: at.position, Pending: [][3]int{},
		Life: s.life.Number, Updates: at.updates, Weights: s.weights.Weights,
		Memory: at.memory.entries(), Last: s.lastTree, Known: at.starts.Clone(), Shared: at.shared.saved(),
	}
	if len(at.credits.settled) > 0 {
		st.CreditStates = maps.Clone(at.credits.settled)
	}
	if given := at.order.Given(); len(given) > 1 {
		for i, n := range given {
			st.Sources = append(st.Sources, [2]int{n, at.served[i]})
		}
	}
	// A group that has finished but is in no batch yet is pending too, because the state keeps no rows.
	for _, g := range at.groups {
		st.Pending = append(st.Pending, [3]int{g.Source, g.Row, g.Epoch})
	}
	for _, t := range at.requeued {
		st.Pending = append(st.Pending, [3]int{t.Source, t.Row, t.Epoch})
	}
	return st, s.counted, nil
}

// Restore goes on from a state. Groups that play or wait are not delivered.
func (s *Session) Restore(ctx context.Context, st State) error {
	if err := s.Ready(ctx); err != nil {
		return err
	}
	at, err := s.scheduleAt(st)
	if err != nil {
		return fmt.Errorf("load the state: %w", err)
	}
	if st.Rules != rundir.Rules {
		s.run.Plan.Warnings.Warn(notice.RulesChanged, job.RulesChanged)
	}
	s.change(func() {
		if s.weights.moving {
			err = errors.New("load the state: the job is paused or loads weights")
			return
		}
		// The number is part of each new draw, so no task gets the seeds that it had before the rollback.
		s.life.Number = max(s.life.Number, st.Life) + 1
		err = s.life.write(s.run)
		if err != nil {
			return
		}
		s.lastTree, s.restoredTree = st.Last, st.Last
		s.rollBackGroups()
		s.endCallsAcrossUpdates(errRolledBack)
		w := &s.weights
		if st.Updates == 0 {
			// The state is from before the first update, so only the first weights are right.
			w.known = w.original
		} else {
			// An equal name is not enough for the first weights: a new process gives them the trainer's
			// version, although the servers have not got the checkpoint of that name.
			w.known = w.known && !w.original && w.Version == st.Weights.Version
		}
		s.schedule, s.batchErr = at, nil
		if !w.known {
			w.Weights = st.Weights
		}
	})
	return err
}

// rollBackGroups keeps the groups since the last batch out of the metrics of the next, which has other weights.
func (s *Session) rollBackGroups() {
	before := s.dropped
	s.closeDrops(before)
	for tree := range before.reasons {
		s.dropped.note(tree, rundir.RolledBack)
	}
	for _, g := range s.schedule.groups {
		g.rolledBack = true
		if g.result != nil {
			s.dropped.note(g.result.tree, rundir.RolledBack)
		}
	}
	for _, g := range s.playing { // those that are too old have left the schedule
		g.rolledBack = true
	}
}

// scheduleAt checks a state and returns its schedule.
func (s *Session) scheduleAt(st State) (*schedule, error) {
	switch {
	case st.Format != stateFormat:
		return nil, fmt.Errorf("it has format %d, and this focus reads %d: pass what state_dict returned", st.Format, stateFormat)
	case st.Tasks != s.run.TasksHash:
		return nil, errors.New("it is that of a job with other tasks, or with another seed or order")
	}
	at := s.newSchedule()
	at.updates = st.Updates
	at.starts = st.Clone()
	if s.run.Algorithm.SearchMemory().Shared {
		at.shared.visible = maps.Clone(st.Shared)
	}
	if err := cmp.Or(at.seek(st), st.Check(), at.credits.load(st.CreditStates)); err != nil {
		return nil, err
	}
	for _, e := range st.Memory {
		if at.memory != nil && !at.memory.known.Load(e) {
			return nil, fmt.Errorf("its memory has row %d of source %d in epoch %d, which the job has not run", e[1], e[0], e[2])
		}
	}
	for _, p := range st.Pending {
		pick := order.Pick{Source: p[0], Row: p[1], Epoch: p[2]}
		if slices.Min(p[:]) < 0 || pick.Source >= len(s.run.Sources) || pick.Row >= s.run.Sources[pick.Source].Tasks.Len() {
			return nil, fmt.Errorf("the job has no row %d in source %d", pick.Row, pick.Source)
		}
		at.requeued = append(at.requeued, pendingTask{Pick: pick})
		if len(st.Sources) == 0 {
			// seek has counted a place for each task before the position, but this one has had none.
			at.served[pick.Source]--
		}
	}
	return at, nil
}

// seek moves each source to where a state has it.
func (s *supply) seek(st State) error {
	s.position = st.Position
	if st.Position < 0 || st.Position > s.planned {
		return fmt.Errorf("it is at task %d, and the job has %d", st.Position, s.planned)
	}
	given := make([]int, len(s.served))
	switch len(st.Sources) {
	case 0:
		given = s.order.Shares(st.Position)
		copy(s.served, given)
	case len(given):
		for i, of := range st.Sources {
			given[i], s.served[i] = of[0], of[1]
		}
	default:
		return fmt.Errorf("it has %d sources, and the job has %d", len(st.Sources), len(given))
	}
	sum := 0
	for i, n := range given {
		sum += n
		if n < 0 || n > s.limits[i] || s.served[i] < 0 || s.served[i] > math.MaxInt32 {
			return fmt.Errorf("it is at task %d and place %d of the source %s, which the job does not have", n, s.served[i], s.order.Sources()[i].Name)
		}
	}
	if sum != st.Position {
		return fmt.Errorf("it is at task %d, and its sources at %d: pass what state_dict returned", st.Position, sum)
	}
	s.order.Seek(given)
	return nil
}

// life is what the run keeps from one process to the next.
type life struct {
	// Number counts the starts and rollbacks of the training, from 0.
	Number int `json:"life"`
	// First is the version that the policy had at the first start. Moved says that its weights may have
	// changed since.
	First rollout.PolicyVersion `json:"first_version"`
	Moved bool                  `json:"weights_moved"`
}

// nextLife counts the start of a process in the file of the run.
func nextLife(run job.Driven) (life, error) {
	l := life{Number: -1, First: run.Model.Policy.Version()}
	b, err := os.ReadFile(filepath.Join(run.Dir, rundir.TrainingName))
	if err == nil {
		err = json.Unmarshal(b, &l)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, fmt.Errorf("read %s: %w", rundir.TrainingName, err)
	}
	l.Number++
	return l, l.write(run)
}

// move notes in the file of the run that the weights may change from here on.
func (l *life) move(run job.Driven) error {
	if l.Moved {
		return run.Claim.Check() // the servers may belong to another process by now
	}
	err := life{l.Number, l.First, true}.write(run)
	l.Moved = err == nil
	return err
}

func (l life) write(run job.Driven) error {
	b, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return dataset.WriteFile(run.Claim, filepath.Join(run.Dir, rundir.TrainingName), b)
}
