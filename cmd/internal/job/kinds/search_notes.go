package kinds

import (
	"iter"

	"focus/rollout"
	"focus/search"
)

// withNotes is a score that counts trained notes like a reply. [search.Surprise] leaves them out, so a search would
// fork after bad notes, and never to write them again.
type withNotes struct{ search.Uncertainty }

func (u withNotes) Score(turns iter.Seq[*rollout.Turn]) (float64, bool) {
	return u.Uncertainty.Score(func(yield func(*rollout.Turn) bool) {
		for t := range turns {
			if t.Tag == rollout.TagFold && t.Unused() == "" {
				t = new(*t)
				t.Tag = rollout.TagTask
			}
			if !yield(t) {
				return
			}
		}
	})
}
