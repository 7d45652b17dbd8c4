package rollout

import "iter"

// PieceKind says where the ids of a piece come from.
type PieceKind string

const (
	// PieceBase is the prompt of the region's first turn.
	PieceBase PieceKind = "base"
	// PieceGenerated was sampled by the policy.
	PieceGenerated PieceKind = "generated"
	// PieceObservation came from the environment or the chat template.
	PieceObservation PieceKind = "observation"
)

// Piece is a run of ids of one kind. Turn is the turn that sampled them or had
// them in its prompt.
type Piece struct {
	Kind PieceKind
	IDs  []TokenID
	Turn *Turn
}

// Region is a run of turns in which each prompt continues the turn before. It
// becomes one training sequence.
type Region struct {
	// Tag is that of the first turn. A region of task turns can end with the turns of a fold in place.
	Tag   Tag
	Turns []*Turn
}

// Tokens is the whole sequence: the prompt and the sampled ids of the last turn.
func (r Region) Tokens() Tokens { return r.Turns[len(r.Turns)-1].Context }

// Pieces walks base, generated, observation, generated, … Together they are the
// ids of Tokens. Empty pieces are skipped.
func (r Region) Pieces() iter.Seq[Piece] {
	return func(yield func(Piece) bool) {
		at, kind := 0, PieceBase
		for _, t := range r.Turns {
			if t.PrefixLen > at {
				given := t.Context.Truncate(t.PrefixLen).From(at)
				if !yield(Piece{Kind: kind, IDs: given, Turn: t}) {
					return
				}
			}
			if ids := t.Sampled(); len(ids) > 0 {
				if !yield(Piece{Kind: PieceGenerated, IDs: ids, Turn: t}) {
					return
				}
			}
			at, kind = t.Context.Len(), PieceObservation
		}
	}
}

// Regions splits turns into as few regions as possible, in the order of their first turns. A new region
// starts where the tag changes, except for a fold in place, or where a prompt does not begin with all ids of
// the turn before it in its conversation. The turns of several conversations may interleave.
func Regions(turns iter.Seq[*Turn]) []Region {
	var out []Region
	// latest has the position of each conversation's last region. Each fold of a program begins new conversations, so
	// there can be thousands.
	latest := map[conversationKey]int{}
	for t := range turns {
		key := t.conversationKey()
		if i, ok := latest[key]; ok && t.Extends(out[i].Turns[len(out[i].Turns)-1]) {
			out[i].Turns = append(out[i].Turns, t)
			continue
		}
		latest[key] = len(out)
		out = append(out, Region{Tag: t.Tag, Turns: []*Turn{t}})
	}
	return out
}
