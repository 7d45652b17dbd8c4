package rewind

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"focus/internal/turn/scoring"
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
	// Ambiguous: the program names a turn by a number, and another agent replied at the same time.
	Ambiguous = "ambiguous"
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
		f, named := namedTurn(s)
		switch {
		case !named:
			unnamed = append(unnamed, i)
		case len(findings) < limit:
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

const environment = "the environment"

// namedTurn returns the finding for the turn that a reward or the environment names.
func namedTurn(s rollout.State) (f Finding, named bool) {
	episode := s.Episode()
	answer := -1
	if main := episode.Main().Replies; len(main) > 0 {
		answer = main[len(main)-1].Number
	}
	resolve := func(turn, current int, by string) Finding {
		if turn == rollout.ThisTurn {
			return checkTurn(s, current, by)
		}
		f := checkTurn(s, turn, by)
		// A reward can ask for the order. A program counts by itself, and cannot know in which order
		// focus has put two requests that it sent together.
		if f.Cause == "" && by == environment && isParallel(episode.Numbered(), turn) {
			return Finding{Cause: Ambiguous, Note: f.Note + ", but several conversations were under way then: let a reward with the parameter turn_agents name it"}
		}
		return f
	}
	// The rewards of a job replace the environment's reward, so the turn that they name takes precedence too. They see
	// the rollout at its end: after three replies, "this" is turn 2.
	for _, p := range s.Parts {
		if p.MistakeTurn != nil {
			return resolve(*p.MistakeTurn, answer, "the reward "+p.Name), true
		}
	}
	// The first turn that the environment names counts, because later mistakes often follow from it.
	for _, r := range episode.Replies {
		for _, t := range r.Turns {
			if t.Transition != nil && t.Transition.MistakeTurn != nil {
				return resolve(*t.Transition.MistakeTurn, r.Number, environment), true
			}
		}
	}
	// A rollout that ends without an answer, as at agent.max_steps, is scored after its last turn.
	if s.Settled != nil && s.Settled.MistakeTurn != nil {
		return resolve(*s.Settled.MistakeTurn, answer, environment), true
	}
	return Finding{}, false
}

// isParallel reports whether a reply of another conversation was under way at the same time as the reply with this
// number.
func isParallel(replies []rollout.Reply, number int) bool {
	own := replies[number].Turns[0].Conversation
	return own != nil && slices.ContainsFunc(replies, func(r rollout.Reply) bool {
		other := r.Turns[0].Conversation
		return other != nil && other.Round == own.Round && other.Thread != own.Thread
	})
}

// checkTurn returns the finding for a turn that somebody has named.
func checkTurn(s rollout.State, turn int, by string) Finding {
	switch n := s.Replies(); {
	case turn == scoring.UnreadableTurn:
		return Finding{Cause: Unreadable, Note: by + " gives a mistake_turn that is no whole number"}
	case turn < 0 || turn >= n:
		// The nearest turn would be a guess: a reward that counts from 1 is wrong in every rollout.
		return Finding{Cause: OutOfRange, Note: fmt.Sprintf("%s names turn %d, and the rollout has the turns 0 to %d", by, turn, n-1)}
	}
	return Finding{Turn: turn, Note: fmt.Sprintf("%s names turn %d", by, turn)}
}
