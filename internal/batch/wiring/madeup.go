package wiring

import (
	"context"

	"focus/internal/batch/engine"
	"focus/rollout"
	"focus/search"
)

const (
	// RehearsedTurns is the number of turns that the check at the start makes up, and MadeUp is their text.
	RehearsedTurns = 4
	MadeUp         = "This text is made up for a rehearsal."
)

// rehearsedRounds limits the rounds of a search in the check at the start, because some searches only end when their
// budget is spent.
const rehearsedRounds = 8

// These limits on the turns of a rollout, the rounds and the nodes bound the time that [growInFull] takes.
const (
	fullTurns  = 256
	fullRounds = 1024
	fullNodes  = 1 << 16
)

// DryRunError is an error of the user's code in the check at the start that the made-up input may have caused. It gives
// a warning, and does not stop the job.
type DryRunError string

func (d DryRunError) Error() string { return string(d) }

// rehearser runs a search that is one function on one tree, and can be switched to made-up answers for the check at the start.
type rehearser interface {
	BeginRehearsal()
	Plan(ctx context.Context, with engine.Access, turns int) (picks int, err error)
	Close()
	Written() (engine.Written, error)
}

// RehearseSearch runs the first rounds of a new search with made-up turns after start. It returns the state of the task
// that the search has left.
func RehearseSearch(ctx context.Context, player engine.Player, s *search.Search, start search.Checkpoint) (state string, _ error) {
	p, isFunction := s.Waiting().(rehearser)
	err := madeUpPlay{player: player, start: start, turns: RehearsedTurns, rounds: rehearsedRounds}.grow(ctx, s)
	if !isFunction {
		return "", err
	}
	written, _ := p.Written() // if the made-up turns have caused an error, the estimator is tried with an empty state
	return written.State, err
}

// growInFull runs a new search, in Python or in Go, with made-up rollouts that are as long as the agent loop allows. If
// the search fails on them, its tree keeps the nodes that it has so far.
func growInFull(ctx context.Context, player engine.Player, s *search.Search, start search.Checkpoint) {
	// Ignore a panic: an allocator in Go may rely on the state of its environment, which a made-up rollout lacks.
	defer func() { _ = recover() }()
	turns, _ := player.Bounds(rollout.State{}, 0)
	_ = madeUpPlay{player: player, start: start, turns: min(turns, fullTurns), rounds: fullRounds}.grow(ctx, s)
}

// madeUpPlay runs a search for some rounds without a model, on made-up rollouts that all have the same number of turns.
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
	p.BeginRehearsal()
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
		answer := &rollout.Transition{Observations: []rollout.Message{rollout.User(MadeUp)}}
		if at.State.Len()+1 >= m.turns || x.Probe && steps == RehearsedTurns { // nothing forks from a probe, so it can be short
			answer = &rollout.Transition{Done: true, Outcome: new(float64(x.Ticket % 2))}
		}
		at.State = at.State.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Reply: new(rollout.Assistant(MadeUp)), Logprobs: []float32{-1}, Transition: answer})
		if answer.Done || steps == x.Decisions {
			return append(path, at)
		}
		if x.Keep {
			path = append(path, at)
		}
	}
}
