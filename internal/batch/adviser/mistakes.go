package adviser

import (
	"fmt"

	"focus/internal/batch/rewind"
	"focus/internal/batch/tally"
)

const (
	// EnoughEnds is the number of rollouts or trees that must have ended before a running job judges by them. At the
	// end of the job, any number is enough.
	EnoughEnds = 20
	// NameTheTurnInReward is the way to name the turn of a mistake that needs no further model.
	NameTheTurnInReward = `Let a reward return {"score": 0, "mistake_turn": 7}`
)

// NoRewindWarning returns a warning if the search rewind has had failed rollouts to branch from, and nothing has named
// the turn of a mistake in any of them. Otherwise the result is empty.
func NoRewindWarning(r tally.Rewind, inFlight int64) string {
	n := r.NoBranch[rewind.Unnamed]
	if n == 0 || r.Rewound > 0 || n < r.Unused() || n < EnoughEnds && inFlight > 0 {
		return ""
	}
	return fmt.Sprintf("rewind has not gone back to any mistake, because nothing has named a turn in %d failed rollouts. %s; see `focus help mistake-unknown`", n, NameTheTurnInReward)
}

// UnpunishedWarning returns a warning if `credit: mistake` has had failed rollouts, and nothing has named the turn of a
// mistake in any of them. Otherwise the result is empty.
func UnpunishedWarning(m tally.Mistakes, inFlight int64) string {
	n := m.Unnamed[rewind.Unnamed]
	if n == 0 || m.Named > 0 || n < EnoughEnds && inFlight > 0 {
		return ""
	}
	return fmt.Sprintf("`credit: mistake` has punished no turn, because nothing has named one in %d failed rollouts. %s; see `focus help mistake-unknown`", n, NameTheTurnInReward)
}
