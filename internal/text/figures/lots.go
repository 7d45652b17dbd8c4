package figures

import "math"

// Lot is a lot of a search that a path has survived. The zero value is no lot.
type Lot struct {
	Chance float64
	// Earned is the reward of the turns before the lot.
	Earned float64
}

// before returns what a survivor's value says about the node before the lot. It is right on average, because a stopped
// path has the value Earned.
func (l Lot) before(value float64) float64 {
	if l.Chance == 0 {
		return value
	}
	return l.Earned + (value-l.Earned)/l.Chance
}

// Successes estimates how many of some scored rollouts would have succeeded if no lot had stopped a path. count have
// succeeded, and these stand for forStopped stopped paths. With many lucky survivors, that sum exceeds scored.
func Successes(count int, forStopped float64, scored int) int {
	return min(scored, count+int(math.Round(forStopped)))
}

// EstimateRemark returns the words that follow a count of [Successes], if lots have stopped so many paths.
func EstimateRemark(stopped int) string {
	if stopped == 0 {
		return ""
	}
	return "; estimated, because the search stops paths by chance"
}
