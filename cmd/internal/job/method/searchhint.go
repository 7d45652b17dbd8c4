package method

import (
	"slices"

	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// hintCall has the arguments of t.expand that give a branch a hint: the beginning of its reply, or messages to append.
type hintCall struct {
	Begin string            `json:"begin,omitempty"`
	Say   []rollout.Message `json:"say,omitempty"`
}

// hintInto returns the hint with which the branch that leads to a node was started. It is empty if there was none.
func hintInto(n *search.Node) hintCall {
	h := n.Hint()
	if h == nil {
		return hintCall{}
	}
	return hintCall{Begin: h.Begin, Say: h.Say}
}

// ComparesHints reports whether a Python estimator in m has declared that it compares branches with different hints.
func ComparesHints(m credit.Method) bool {
	return slices.ContainsFunc(estimatorsIn(m), func(e *estimator) bool { return e.about.ComparesHints })
}
