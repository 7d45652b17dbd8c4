package dataset

import (
	"fmt"
	"iter"
	"slices"
)

// RewritesOf returns the folds that follow the turns of each row of one rollout. Agent programs and releases before
// 0.5.0 store none. For them, the folds are inferred from the turns and context versions, and have no numbers of
// tokens.
func RewritesOf(rows []*Sample) [][]RewriteInfo {
	out := make([][]RewriteInfo, len(rows))
	stored := false
	for i, s := range rows {
		if v := s.Info.Volatile; v != nil && len(v.Rewrites) > 0 {
			stored = true
			// No digest covers the stored folds, so a damaged file can name a turn that the row lacks. Drop such
			// entries.
			out[i] = slices.DeleteFunc(slices.Clone(v.Rewrites), func(r RewriteInfo) bool { return r.Turn < NoTurn || r.Turn >= len(s.Info.Turns) })
		}
	}
	// Only the agent loop counts changes of tools, and it stores all its folds.
	if !stored && !slices.ContainsFunc(rows, func(s *Sample) bool { return s.toolChanges() > 0 }) {
		inferRewrites(rows, out)
	}
	return out
}

// AfterFold reports whether the context was rewritten before the last turn of the row.
func (s *Sample) AfterFold() bool {
	return slices.ContainsFunc(s.Spans, func(at Span) bool { return int(at.ContextVersion) > s.toolChanges() })
}

func (s *Sample) toolChanges() int {
	if s.Info.Volatile == nil {
		return 0
	}
	return s.Info.Volatile.ToolChanges
}

// inferRewrites finds the folds in rows that store none. It adds to out each accepted fold, and each new context
// version that no such fold explains.
func inferRewrites(rows []*Sample, out [][]RewriteInfo) {
	type position struct {
		row, turn int
		version   int32
	}
	lastOf := map[string]position{} // each agent has its own context versions
	for i, s := range rows {
		last, known := lastOf[s.Agent]
		if !known {
			last = position{row: i, turn: NoTurn}
		}
		for k, version := range s.contextVersions() {
			if version > last.version {
				out[last.row] = append(out[last.row], RewriteInfo{Turn: last.turn, Effect: "rewritten"})
			}
			last = position{i, k, max(version, last.version)}
			if f := s.Info.Turns[k].Fold; f != nil && f.Accepted && k == len(s.Info.Turns)-1 && !foldGoesOn(rows[i:], version) {
				out[i] = append(out[i], RewriteInfo{Turn: k, Effect: "summarised", Notes: true})
				last.version = max(version+1, last.version)
			}
		}
		lastOf[s.Agent] = last
	}
}

// foldGoesOn reports whether rows[1] continues the fold in rows[0]. A fold needs a second row if the chat template
// changes an earlier turn of the fold.
func foldGoesOn(rows []*Sample, version int32) bool {
	if len(rows) < 2 || rows[1].Agent != rows[0].Agent {
		return false
	}
	for k, next := range rows[1].contextVersions() {
		f := rows[1].Info.Turns[k].Fold
		return f != nil && f.Accepted && next == version
	}
	return false
}

// contextVersions iterates over the turns of a row, with the index and the context version of each.
func (s *Sample) contextVersions() iter.Seq2[int, int32] {
	return func(yield func(int, int32) bool) {
		span := 0
		for k, t := range s.Info.Turns {
			for span+1 < len(s.Spans) && int(s.Spans[span+1].Start) < t.At+t.N {
				span++
			}
			if len(s.Spans) == 0 || !yield(k, s.Spans[span].ContextVersion) {
				return
			}
		}
	}
}

// foldPlace identifies a fold in its tree, by the turn before it and by its number after that turn. Branches that
// begin right before a manager masks their results share that fold, although each has computed it.
type foldPlace struct {
	after  place
	number int
}

// foldPlaces returns the position in the tree of each fold of a rollout.
func foldPlaces(rows []*Sample) (out []foldPlace) {
	// The numbers of the folds begin at 0 again after each turn. A number counted over the whole rollout would differ
	// between branches, because the rows of untrained folds stand first.
	counts := map[place]int{}
	for i, rewrites := range RewritesOf(rows) {
		for _, r := range rewrites {
			after := place{0, NoTurn}
			if r.Turn != NoTurn {
				t := rows[i].Info.Turns[r.Turn]
				after = place{t.Node, t.Turn}
			}
			out = append(out, foldPlace{after, counts[after]})
			counts[after]++
		}
	}
	return out
}

// String describes the fold for a person.
func (r RewriteInfo) String() string {
	text := oneLine(r.Effect)
	if r.Before > 0 && r.After > 0 {
		text += fmt.Sprintf(", from %d to %d tokens", r.Before, r.After)
	}
	if r.Cut {
		text += "; the notes were truncated"
	}
	if r.FreedNothing && r.After < r.Before {
		return text + "; still above the trigger"
	}
	if r.FreedNothing {
		return text + "; it freed nothing"
	}
	return text
}
