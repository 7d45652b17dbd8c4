package method

import (
	"context"

	"focus/agent/batch"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// rehearsedRounds limits the rounds of a search in the check at the start, because some searches only end when their
// budget is spent.
const rehearsedRounds = 8

// These limits on the turns of a rollout, the rounds and the nodes bound the time that [GrowInFull] takes.
const (
	fullTurns  = 256
	fullRounds = 1024
	fullNodes  = 1 << 16
)

// OwnSearch is the allocator of a search that a user has written as one function, in Python or in Go.
type OwnSearch interface {
	ReadsRewards() bool
	Memory() SearchMemory
	// ShareState gives the search the same state of each task as the estimator m. Call it before the first tree.
	ShareState(m credit.Method)
	// Rehearse checks the search at the start: it runs the first rounds with made-up turns after start. tree must be a
	// new search of this allocator. It returns the state of the task that the search has left.
	Rehearse(ctx context.Context, player batch.Player, tree *search.Search, start search.Checkpoint) (state string, err error)
}

// OwnSearchOf returns the search of a strategy if a user has written it as one function, and else nil.
func OwnSearchOf(s search.Strategy) OwnSearch {
	if len(s.Passes) == 0 {
		return nil
	}
	own, _ := s.Passes[0].Allocator.(OwnSearch)
	return own
}

// Rehearse implements [OwnSearch].
func (s *Search) Rehearse(ctx context.Context, player batch.Player, tree *search.Search, start search.Checkpoint) (string, error) {
	return s.rehearseSearch(ctx, player, tree, start)
}

func (f *function) rehearseSearch(ctx context.Context, player batch.Player, tree *search.Search, start search.Checkpoint) (string, error) {
	p, isFunction := tree.Waiting().(rehearser)
	err := madeUpPlay{player: player, start: start, turns: rehearsedTurns, rounds: rehearsedRounds}.grow(ctx, tree)
	var written batch.Written
	if isFunction {
		written, _ = p.Written() // if the made-up turns have caused an error, the estimator is tried with an empty state
	}
	return written.State, f.afterRehearsal(err, "made-up turns", "A task in which that happens is not trained")
}

// rehearser runs an [OwnSearch] on one tree, and can be switched to made-up answers for the check at the start.
type rehearser interface {
	beginRehearsal()
	Plan(ctx context.Context, with batch.Access, turns int) (picks int, err error)
	Close()
	Written() (batch.Written, error)
}

// GrowInFull runs a new search, in Python or in Go, with made-up rollouts that are as long as the agent loop allows. If
// the search fails on them, its tree keeps the nodes that it has so far.
func GrowInFull(ctx context.Context, player batch.Player, s *search.Search, start search.Checkpoint) {
	// Ignore a panic: an allocator in Go may rely on the state of its environment, which a made-up rollout lacks.
	defer func() { _ = recover() }()
	turns, _ := player.Bounds(rollout.State{}, 0)
	_ = madeUpPlay{player: player, start: start, turns: min(turns, fullTurns), rounds: fullRounds}.grow(ctx, s)
}

// madeUpPlay runs a search for some rounds without a model, on made-up rollouts that all have the same number of turns.
type madeUpPlay struct {
	player        batch.Player
	start         search.Checkpoint
	turns, rounds int
}

func (m madeUpPlay) grow(ctx context.Context, s *search.Search) error {
	p, isFunction := s.Waiting().(rehearser)
	if !isFunction {
		return m.expandAll(s)
	}
	p.beginRehearsal()
	defer p.Close()
	for round := 0; round < m.rounds && s.Waiting() != nil; round++ {
		if _, err := p.Plan(ctx, batch.Access{Task: &s.Tree().Task, Player: m.player}, m.turns); err != nil {
			return err
		}
		s.Resume()
		if err := m.expandAll(s); err != nil {
			return err
		}
	}
	return nil
}

// expandAll answers the expansions of a search with made-up turns, until the search waits or ends.
func (m madeUpPlay) expandAll(s *search.Search) error {
	for x, ok := s.Next(); ok && s.Tree().Len() < fullNodes; x, ok = s.Next() {
		from := m.start
		if x.From != search.Root {
			from.State = s.Tree().Node(x.From).State
		}
		if err := s.Apply(search.Result{Ticket: x.Ticket, Path: m.path(from, x)}); err != nil {
			return err
		}
	}
	return nil
}

// path returns the made-up nodes for one expansion. Every second rollout succeeds.
func (m madeUpPlay) path(at search.Checkpoint, x search.Expansion) (path []search.Checkpoint) {
	at.Branchable = true
	for steps := 1; ; steps++ {
		answer := &rollout.Transition{Observations: []rollout.Message{rollout.User(madeUp)}}
		if at.State.Len()+1 >= m.turns || x.Probe && steps == rehearsedTurns { // nothing forks from a probe, so it can be short
			answer = &rollout.Transition{Done: true, Outcome: new(float64(x.Ticket % 2))}
		}
		at.State = at.State.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Reply: new(rollout.Assistant(madeUp)), Logprobs: []float32{-1}, Transition: answer})
		if answer.Done || steps == x.Decisions {
			return append(path, at)
		}
		if x.Keep {
			path = append(path, at)
		}
	}
}
