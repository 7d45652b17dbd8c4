package method

import (
	"context"

	"focus/cmd/internal/run/engine"
	"focus/rollout"
	"focus/search"
)

// rehearsedRounds ends the rehearsal of a search that only its budget would end.
const rehearsedRounds = 8

// These limit the time that [GrowInFull] takes.
const (
	fullTurns  = 256
	fullRounds = 1024
	fullNodes  = 1 << 16
)

// OwnSearch is the allocator of a search that a user has written as one function, in Python or in Go.
type OwnSearch interface {
	ReadsRewards() bool
	// Rehearse plays the first rounds with made-up turns after start. Each node gets its estimate. tree must be a new
	// search of this allocator.
	Rehearse(ctx context.Context, player engine.Player, tree *search.Search, start search.Checkpoint) error
}

// OwnSearchOf returns nil if a strategy is not one function.
func OwnSearchOf(s search.Strategy) OwnSearch {
	if len(s.Passes) == 0 {
		return nil
	}
	own, _ := s.Passes[0].Allocator.(OwnSearch)
	return own
}

// Rehearse implements [OwnSearch].
func (s *Search) Rehearse(ctx context.Context, player engine.Player, tree *search.Search, start search.Checkpoint) error {
	return s.rehearseSearch(ctx, player, tree, start)
}

func (f *function) rehearseSearch(ctx context.Context, player engine.Player, tree *search.Search, start search.Checkpoint) error {
	err := madeUpPlay{player: player, start: start, turns: rehearsedTurns, rounds: rehearsedRounds}.grow(ctx, tree)
	return f.afterRehearsal(err, "made-up turns", "A task in which that happens is not trained")
}

// rehearser is the selector of an [OwnSearch].
type rehearser interface {
	beginRehearsal()
	Plan(ctx context.Context, with engine.Access, turns int) (picks int, err error)
	Close()
}

// GrowInFull plays a new search, in Python or in Go, with made-up rollouts that are as long as the player allows.
// If the search fails on them, its tree stays as far as it has come.
func GrowInFull(ctx context.Context, player engine.Player, s *search.Search, start search.Checkpoint) {
	// An allocator in Go may rely on the state of its environment, which a made-up rollout lacks.
	defer func() { _ = recover() }()
	turns, _ := player.Bounds(rollout.State{}, 0)
	_ = madeUpPlay{player: player, start: start, turns: min(turns, fullTurns), rounds: fullRounds}.grow(ctx, s)
}

// madeUpPlay answers a search without a model, for some rounds. Each rollout has the same number of turns.
type madeUpPlay struct {
	player        engine.Player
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
		if _, err := p.Plan(ctx, engine.Access{Task: &s.Tree().Task, Player: m.player}, m.turns); err != nil {
			return err
		}
		s.Resume()
		if err := m.expandAll(s); err != nil {
			return err
		}
	}
	return nil
}

// expandAll answers expansions until the search waits or ends.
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

// path plays an expansion. Every second rollout succeeds.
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
