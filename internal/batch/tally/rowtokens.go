package tally

import (
	"fmt"

	"focus/rollout"
)

// RowTokens says what the rows of the ended rollouts cost a trainer.
type RowTokens struct {
	Rollouts int   `json:"rollouts"`
	All      int64 `json:"all"`
	// Repeated counts the tokens with which a row begins like the row before it in its rollout.
	Repeated int64 `json:"repeated"`
}

const (
	// costlyFactor is above what a few folds cause, whose rows share only the task.
	costlyFactor = 3
	// costlyTokens is the least number of repeated tokens in a rollout that is worth a warning.
	costlyTokens = 4096
)

func (r *RowTokens) add(o RowTokens) {
	r.Rollouts += o.Rollouts
	r.All += o.All
	r.Repeated += o.Repeated
}

// Costly reports whether the rows have several times the tokens of their episodes.
func (r RowTokens) Costly() bool {
	return r.Repeated > costlyTokens*int64(r.Rollouts) && r.All >= costlyFactor*(r.All-r.Repeated)
}

// Describe compares the tokens with and without the repeated ones.
func (r RowTokens) Describe() string {
	once := r.All - r.Repeated
	return fmt.Sprintf("%d tokens, %.1f times the %d that remain if the sequences of a rollout share their prefixes", r.All, float64(r.All)/float64(once), once)
}

// Warning names the cost and its remedy. It is empty unless the rows are costly.
func (r RowTokens) Warning() string {
	if !r.Costly() {
		return ""
	}
	return fmt.Sprintf("the training sequences of %d rollouts have %s. Each rewrite of the history starts a new sequence. "+
		"Use packing in the trainer; see `focus help rows-repeat`", r.Rollouts, r.Describe())
}

// rowTokensOf counts the tokens of one rollout.
func rowTokensOf(s *rollout.State) RowTokens {
	// The row of a subagent or of a fold can stand between two rows that share their prefix.
	type speaker struct {
		agent string
		tag   rollout.Tag
	}
	last := map[speaker]rollout.Tokens{}
	r := RowTokens{Rollouts: 1}
	for _, region := range rollout.Regions(s.Turns()) {
		first := region.Turns[0]
		if first.Unused() != "" {
			continue // no trainer computes this row
		}
		who := speaker{first.Agent, first.Tag}
		row := region.Tokens()
		r.All += int64(row.Len())
		r.Repeated += int64(sharedPrefix(last[who], row))
		last[who] = row
	}
	return r
}

// sharedPrefix counts the ids with which both a and b begin.
func sharedPrefix(a, b rollout.Tokens) int {
	most := min(a.Len(), b.Len())
	x := a.Truncate(most).From(0)
	y := b.Truncate(most).From(0)
	for i := range x {
		if x[i] != y[i] {
			return i
		}
	}
	return most
}
