package method

import (
	"errors"
	"slices"

	"focus/cmd/internal/run/engine"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// hintCall has the arguments of t.expand that give a branch something.
type hintCall struct {
	Begin string            `json:"begin,omitempty"`
	Say   []rollout.Message `json:"say,omitempty"`
}

// hint returns nil if the call gives nothing.
func (c hintCall) hint() *rollout.Hint {
	if c.Begin == "" && len(c.Say) == 0 {
		return nil
	}
	return &rollout.Hint{Begin: c.Begin, Say: c.Say}
}

// checkAt returns an error if the call cannot be played from a node.
func (c hintCall) checkAt(n *search.Node) error {
	if len(c.Say) > 0 && isInReply(&n.State) {
		return errors.New("t.expand: `say` needs a node between two replies, and this one has an open reply: use `begin` there")
	}
	return nil
}

func isInReply(s *rollout.State) bool {
	for t := range s.Backward() {
		if t.IsReply() {
			return t.LeavesReplyOpen() && len(t.Transition.Observations) == 0
		}
	}
	return false
}

// hintInto returns what the edge into a node was given.
func hintInto(n *search.Node) hintCall {
	h := engine.HintInto(n)
	if h == nil {
		return hintCall{}
	}
	return hintCall{Begin: h.Begin, Say: h.Say}
}

// ComparesHints reports whether a credit in Python has declared that it compares branches with different hints.
func ComparesHints(m credit.Method) bool {
	return slices.ContainsFunc(estimatorsIn(m), func(e *estimator) bool { return e.about.ComparesHints })
}
