package tally

import (
	"cmp"

	"focus/rollout"
)

// Ends says how the rollouts have ended. The warnings about limits read it.
type Ends struct {
	// Finished counts the rollouts that ended. Failed counts the rollouts among them that ended with an infrastructure
	// failure.
	Finished int `json:"rollouts"`
	Failed   int `json:"rollouts_failed"`
	// Cut counts the rollouts with a reply that reached a token limit or was ended in a loop.
	Cut int `json:"rollouts_with_cut_reply"`
	// Truncated counts the rollouts whose rows have that mark: a limit has ended them or one of their replies.
	// People are shown [Ends.TruncatedRollouts].
	Truncated int `json:"rollouts_truncated,omitempty"`
	// CutInFold counts the rollouts that a limit has ended in a fold or right after one.
	CutInFold int `json:"rollouts_cut_in_fold,omitempty"`
	// Stops counts the rollouts by stop reason.
	Stops map[rollout.StopReason]int `json:"stops"`
	// SubAgents counts the sub-agents of context managers and searches by stop reason. A sub-agent that branches share
	// counts once.
	SubAgents map[rollout.StopReason]int `json:"sub_agent_stops,omitempty"`
	// Limits has the rollouts that a limit of the job has ended between two replies.
	Limits Limits `json:"limits,omitzero"`
	// Loops has the replies that repeat themselves.
	Loops Loops `json:"loops,omitzero"`
	// FirstInvalidCall is what the model was told about a call that has helped to use up a limit. It is not stored.
	FirstInvalidCall string `json:"-"`
}

func (e *Ends) add(o *Ends) {
	e.Finished += o.Finished
	e.Failed += o.Failed
	e.Cut += o.Cut
	e.Truncated += o.Truncated
	e.CutInFold += o.CutInFold
	sum(&e.Stops, o.Stops)
	sum(&e.SubAgents, o.SubAgents)
	e.Limits.add(o.Limits)
	e.Loops.add(o.Loops)
	e.FirstInvalidCall = cmp.Or(e.FirstInvalidCall, o.FirstInvalidCall)
}

// TruncatedRollouts returns Truncated. Earlier releases have not stored it, so their runs get the fewest that the
// other counts prove.
func (e Ends) TruncatedRollouts() int {
	ended := 0
	for reason, n := range e.Stops {
		if reason.Truncated() {
			ended += n
		}
	}
	return max(e.Truncated, e.Cut, ended)
}

// EndedAtFold returns the number of rollouts that could not go on from a fold.
func (e Ends) EndedAtFold() int {
	return e.Stops[rollout.StopFoldFailed] + e.Stops[rollout.StopFoldStuck]
}
