// Package facts answers the questions about rollouts and trees that both the engine and its adviser ask.
package facts

import (
	"fmt"
	"strings"

	"focus/internal/fault/blame"
	"focus/rollout"
	"focus/search"
)

// RefusedRequest is the cause of a rollout without a reward, in which the gateway has refused a request of the program.
const RefusedRequest = "refused_request"

// Dropped reports whether a failure belongs to a branch that an agent program did not play as its parent. Such a
// failure says nothing about the infrastructure.
func Dropped(f *rollout.Failure) bool {
	return f != nil && strings.HasPrefix(f.Cause, blame.NotReproduced)
}

// RewardFailure says why a rollout that ended normally has no reward: a reward of the job broke, or
// the environment did when it read the model's last reply. It is nil if nothing broke.
func RewardFailure(s rollout.State) *rollout.Failure {
	if end := s.BrokenEnd(); end != nil && end.Outcome == nil {
		return end.Failure
	}
	for _, p := range s.Parts {
		if p.BreaksSum() {
			return p.Failure
		}
	}
	// Only one case is left: the environment ended the episode, and neither it nor a reward of the job gave a score.
	if _, scored := s.Reward(); scored || s.Judged() || s.Reason() != rollout.StopEnvDone {
		return nil
	}
	if t := LastTransition(s); t != nil && t.Failure != nil && t.Failure.Class == rollout.FailureTask {
		return t.Failure
	}
	return nil
}

// LastTransition returns the last answer of the environment, or nil.
func LastTransition(s rollout.State) *rollout.Transition {
	if s.Settled != nil && s.Settled.Session != "" {
		return s.Settled
	}
	for t := range s.Backward() {
		if t.Transition != nil {
			return t.Transition
		}
	}
	return nil
}

// DescribeTask names a task with its source and its row, as far as it has them.
func DescribeTask(t rollout.Task) string {
	name := "task " + string(t.ID)
	if t.Source != "" {
		name += " of " + t.Source
	}
	if t.Origin != "" {
		name = t.Origin + ": " + name
	}
	return name
}

// Finished reports whether a node is the end of a rollout that did not fail.
func Finished(n *search.Node) bool { return n.Failure == nil && n.State.Done() }

// ApartStart returns the last node at which the rollout of an expansion has branched off with [search.Pick].Apart or a
// hint, or nil.
func ApartStart(t *search.Tree, x search.Expansion) *search.Node {
	for !x.Apart && x.Hint == nil {
		if x.From == search.Root {
			return nil
		}
		x = t.Node(x.From).Expansion
	}
	return t.Node(x.From)
}

// shownEnd is the number of characters that a message shows of each end of a long text.
const shownEnd = 200

// QuotedEnds quotes a text for a message. It leaves out the middle of a long text, because rewards look
// for markers at both ends.
func QuotedEnds(text string) string {
	all := []rune(text)
	if len(all) <= 2*shownEnd {
		return fmt.Sprintf("%q", text)
	}
	return fmt.Sprintf("%q … %q", string(all[:shownEnd]), string(all[len(all)-shownEnd:]))
}
