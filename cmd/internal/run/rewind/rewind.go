package rewind

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"focus/internal/mistake"
	"focus/rollout"
)

// Causes why a failed rollout has no turn that can be used.
const (
	// Unnamed: no reward names a turn, and there is no judge.
	Unnamed = "no_turn_named"
	// NoMistake: the judge says that no turn is to blame.
	NoMistake  = "judge_names_none"
	Unreadable = "unreadable"
	OutOfRange = "out_of_range"
	// TooLong: the rollout does not fit the judge's window, even with short texts.
	TooLong     = "too_long"
	JudgeFailed = "judge_failed"
)

// Finding is the result for one failed rollout.
type Finding struct {
	// Of is the index of the rollout.
	Of   int `json:"-"`
	Turn int `json:"turn"`
	// Cause is empty if Turn can be used. Note gives the reason for either.
	Cause string `json:"cause,omitempty"`
	Note  string `json:"note"`
	// Judged says that the judge was asked, and Shortened that it read the rollout with gaps.
	Judged    bool `json:"judged,omitempty"`
	Shortened bool `json:"shortened,omitempty"`
	// Err is set if the judge could not be asked.
	Err error `json:"-"`
}

// Find returns the findings of at most limit of the failed rollouts of a task. judge is nil if there is none.
func Find(ctx context.Context, failed []rollout.State, limit int, judge func(context.Context, rollout.State) Finding) []Finding {
	// Rollouts with a named turn go first, because their turn is sure and costs no request.
	var findings []Finding
	var unnamed []int
	for i, s := range failed {
		turn, by := namedTurn(s)
		switch {
		case turn == nil:
			unnamed = append(unnamed, i)
		case len(findings) < limit:
			f := checkTurn(s, *turn, by)
			f.Of = i
			findings = append(findings, f)
		}
	}
	rest := make([]Finding, min(limit-len(findings), len(unnamed)))
	var judging sync.WaitGroup
	for i := range rest {
		rest[i].Cause = Unnamed
		if judge != nil {
			judging.Go(func() { rest[i] = judge(ctx, failed[unnamed[i]]) })
		}
	}
	judging.Wait()
	for i := range rest {
		rest[i].Of = unnamed[i]
	}
	return append(findings, rest...)
}

// namedTurn returns the turn that a reward or the environment names, or nil, and who that is.
func namedTurn(s rollout.State) (turn *int, by string) {
	resolve := func(turn *int, current int) *int {
		if *turn == rollout.ThisTurn {
			return &current
		}
		return turn
	}
	// The rewards of a job replace that of the environment, so their turn comes first too. They see the
	// rollout at its end: after three replies, "this" is turn 2.
	for _, p := range s.Parts {
		if p.MistakeTurn != nil {
			return resolve(p.MistakeTurn, s.Replies()-1), "the reward " + p.Name
		}
	}
	// The first turn that the environment names counts, because later mistakes often follow from it.
	const environment = "the environment"
	current := -1
	for _, t := range allTurns(s) {
		if t.IsReply() {
			current++
		}
		if t.Transition != nil && t.Transition.MistakeTurn != nil {
			return resolve(t.Transition.MistakeTurn, current), environment
		}
	}
	// A rollout that ends without an answer, as at agent.max_steps, is scored after its last turn.
	if s.Settled != nil && s.Settled.MistakeTurn != nil {
		return resolve(s.Settled.MistakeTurn, current), environment
	}
	return nil, ""
}

// allTurns returns the given turns, and then the sampled ones.
func allTurns(s rollout.State) []*rollout.Turn {
	return slices.AppendSeq(slices.Clip(s.Given), s.Turns())
}

// checkTurn returns the finding for a turn that somebody has named.
func checkTurn(s rollout.State, turn int, by string) Finding {
	switch n := s.Replies(); {
	case turn == mistake.Unreadable:
		return Finding{Cause: Unreadable, Note: by + " gives a mistake_turn that is no whole number"}
	case turn < 0 || turn >= n:
		// The nearest turn would be a guess: a reward that counts from 1 is wrong in every rollout.
		return Finding{Cause: OutOfRange, Note: fmt.Sprintf("%s names turn %d, and the rollout has the turns 0 to %d", by, turn, n-1)}
	}
	return Finding{Turn: turn, Note: fmt.Sprintf("%s names turn %d", by, turn)}
}
