package shared

import "focus/dataset"

// The lag is the number of groups that can be in flight. It starts small, so that a short job learns. It then grows with
// the job, because the latest quarter of many groups adds little to what the others have shown. A resumed run must see
// what it saw before, so these numbers must never change.
const (
	minLag     = 32
	maxLag     = 4096
	lagDivisor = 4
)

// Visible returns the number of groups whose additions the group at a position sees. They are the first ones of the
// order. Positions count from 0.
func Visible(position int) int {
	lag := min(max(minLag, position/lagDivisor), maxLag)
	return max(0, position-lag+1)
}

// Lagged gives each position in the order of a batch job the values that it sees. The zero value is at the first
// position. It is not safe for concurrent use.
type Lagged struct {
	// values has the additions of the first `applied` positions. next is the position that begins next.
	values        Values
	applied, next int
	// ended has the additions of the later positions that have ended.
	ended map[int][]dataset.SharedAddition
}

// Turn is a position that has begun, with the values that its group sees.
type Turn struct {
	position int
	Seen     Values
}

// Begin returns the next position. It returns false while a position that this one sees has not ended.
func (l *Lagged) Begin() (Turn, bool) {
	for l.applied < Visible(l.next) {
		additions, hasEnded := l.ended[l.applied]
		if !hasEnded {
			return Turn{}, false
		}
		l.values = l.values.With(additions)
		delete(l.ended, l.applied)
		l.applied++
	}
	turn := Turn{l.next, l.values}
	l.next++
	return turn, true
}

// End takes the additions of a position. A position without a group, such as a skipped task, must end too.
func (l *Lagged) End(t Turn, additions []dataset.SharedAddition) {
	if l.ended == nil {
		l.ended = map[int][]dataset.SharedAddition{}
	}
	l.ended[t.position] = additions
}
