package convert

import (
	"focus/rollout"
	"focus/search"
)

// FoldRules are the process rewards of FoldGRPO (arXiv 2510.11967) that need no second model. They are Q in
// [focus/search/credit.FoldShape]. All rules that apply to a turn are added.
type FoldRules struct {
	// FailedCall is for a turn whose tool call could not be read, or failed.
	FailedCall float64
	// RejectedFold is for a fold turn whose summary was refused.
	RejectedFold float64
	// Unfolded is for a task turn whose prompt has more than UnfoldedTokens, if the rollout goes on without a fold.
	// It never applies if UnfoldedTokens is 0.
	Unfolded       float64
	UnfoldedTokens int
	// NeverFolded is for a task turn if no rollout through it ever folded its context.
	NeverFolded float64
}

// DefaultFoldRules returns the rules of a job that has no keys for them.
func DefaultFoldRules() FoldRules { return FoldRules{FailedCall: -1, RejectedFold: -1, Unfolded: -1} }

// shape returns Q for each turn of the edge that ends at n. folded says whether the context was
// ever folded in a rollout through n.
func (r FoldRules) shape(n *search.Node, turns []*rollout.Turn, folded bool) []float64 {
	out := make([]float64, len(turns))
	for i, turn := range turns {
		if failedCall(turn) {
			out[i] += r.FailedCall
		}
		if turn.Tag == rollout.TagFold {
			if turn.Issue != "" {
				out[i] += r.RejectedFold
			}
			continue
		}
		if r.UnfoldedTokens > 0 && turn.Unbroken().PrefixLen-turn.Begun > r.UnfoldedTokens && lives(turn) && !rewritten(n, turns, i) {
			out[i] += r.Unfolded
		}
		if !folded {
			out[i] += r.NeverFolded
		}
	}
	return out
}

func failedCall(t *rollout.Turn) bool {
	if t.Status == rollout.ParseMalformed || t.Status == rollout.ParseTruncated {
		return true
	}
	return t.Transition != nil && t.Transition.Failure != nil && t.Transition.Failure.Class != rollout.FailureInfrastructure
}

func lives(t *rollout.Turn) bool { return t.Transition == nil || !t.Transition.Done }

// rewritten reports whether the context was folded between turn i of an edge and the next task
// turn.
func rewritten(n *search.Node, turns []*rollout.Turn, i int) bool {
	before := turns[i].ContextVersion - turns[i].ToolChanges
	for _, next := range turns[i+1:] {
		if next.Tag == rollout.TagTask {
			return next.ContextVersion-next.ToolChanges > before
		}
	}
	return n.State.ContextVersion-n.State.ToolChanges > before
}

// folding reports for each node whether the context was ever folded in a rollout through it.
func folding(t *search.Tree) []bool {
	out := make([]bool, t.Len())
	for n := range t.Nodes() {
		if n.State.ContextVersion == n.State.ToolChanges {
			continue
		}
		for at := range t.Path(n.ID) {
			if out[at.ID] {
				break
			}
			out[at.ID] = true
		}
	}
	return out
}
