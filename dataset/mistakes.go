package dataset

import "strings"

// mistakeTurn is a turn with a mistake, and its number among the turns of its part that have this mistake.
type mistakeTurn struct {
	mistake Mistake
	number  int32
}

// countMistake notes that the current rollout has a turn with a mistake. Rollouts can share that turn.
func (b *indexer) countMistake(m Mistake, turn place) {
	current := int32(len(b.Rollouts) - 1)
	at := b.Mistakes[m]
	seen, isShared := b.mistaken[turn]
	if isShared && seen.mistake != m {
		return // a turn counts once, with the mistake that its first rollout has
	}
	if !isShared {
		seen = mistakeTurn{m, int32(at.Turns)}
		b.mistaken[turn] = seen
		at.Turns++
	}
	at.Holders = append(at.Holders, [2]int32{seen.number, current})
	b.Mistakes[m] = at
}

// hasMistake returns the term of a query that selects the rollouts with exactly this mistake.
func hasMistake(name string) func(*Part, *Entry) bool {
	name = " " + oneWord(name) + " "
	return func(_ *Part, e *Entry) bool { return strings.Contains(" "+e.Mistakes, name) }
}
