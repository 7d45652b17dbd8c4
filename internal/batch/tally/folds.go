package tally

import (
	"cmp"
	"slices"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// Folding says what the context managers have done. The warnings about folds and about repeated tokens read it.
type Folding struct {
	// Folds has the effect of the rewrites of the context.
	Folds Folds `json:"folds,omitzero"`
	// Notes has the result of the check of their notes.
	Notes Notes `json:"notes,omitzero"`
	// UnusedSummaries has what the model has written in the background in vain.
	UnusedSummaries UnusedSummaries `json:"unused_summaries,omitzero"`
	// RowTokens has the size of the rows.
	RowTokens RowTokens `json:"row_tokens,omitzero"`
	// FirstBadNotes quotes bad notes. It is not stored.
	FirstBadNotes string `json:"-"`
}

func (f *Folding) add(o *Folding) {
	f.Folds.add(o.Folds)
	f.Notes.add(o.Notes)
	f.UnusedSummaries.add(o.UnusedSummaries)
	f.RowTokens.add(o.RowTokens)
	f.FirstBadNotes = cmp.Or(f.FirstBadNotes, o.FirstBadNotes)
}

// Folds counts the rewrites of the context in the rollouts that have ended. A fold that branches share counts once.
type Folds struct {
	Count int `json:"count"`
	// Measured counts the folds whose numbers of tokens are known, which is not so for the folds of an agent program.
	// Before and After add up the lengths of their contexts.
	Measured int   `json:"measured"`
	Before   int64 `json:"tokens_before"`
	After    int64 `json:"tokens_after"`
	// Cut counts those whose notes a limit has ended, and FreedNothing those with [rollout.Rewrite.FreedNothing].
	Cut          int `json:"cut"`
	FreedNothing int `json:"freed_nothing"`
	// Shortened counts the requests for notes that lacked a part of the conversation, also if their fold then failed.
	Shortened int `json:"shortened_requests,omitempty"`
}

func (f *Folds) add(o Folds) {
	f.Count += o.Count
	f.Measured += o.Measured
	f.Before += o.Before
	f.After += o.After
	f.Cut += o.Cut
	f.Shortened += o.Shortened
	f.FreedNothing += o.FreedNothing
}

// foldPlace identifies a fold in its tree, by the turn before the new context and by its number in the rollout.
// The turn is nil if none was sampled yet.
type foldPlace struct {
	after  *rollout.Turn
	number int
}

// countFolds counts the folds of an ended rollout. The caller holds the lock.
func (c *Counters) countFolds(s *rollout.State) {
	// An agent program can rewrite its context itself, and each such fold is one turn.
	for t := range s.Backward() {
		isOfProgram := s.Rewrites.Len() == 0 || t.Fold == nil && t.Conversation != nil
		if t.Tag == rollout.TagFold && t.Accepted && isOfProgram {
			c.countFold(foldPlace{after: t}, rollout.Rewrite{}, false)
		}
	}
	if s.Rewrites.Len() == 0 {
		return
	}
	log := slices.Collect(s.Turns())
	if len(log) == 0 {
		return // the rollout has no row
	}
	for number, r := range s.Rewrites.All() {
		at := foldPlace{number: number}
		if sampled := min(r.At-len(s.Given), len(log)); sampled > 0 {
			at.after = log[sampled-1]
		}
		c.countFold(at, r, foldnotes.InChain(s, number))
	}
}

func (c *Counters) countFold(at foldPlace, r rollout.Rewrite, inChain bool) {
	count(&c.folds, at, 1)
	if c.folds[at] > 1 {
		return
	}
	f := &c.t.Folds
	f.Count++
	if r.Cut {
		f.Cut++
	}
	if r.Before == 0 || r.After == 0 {
		return
	}
	f.Measured++
	f.Before += int64(r.Before)
	f.After += int64(r.After)
	if r.FreedNothing() && !inChain {
		f.FreedNothing++
	}
}
