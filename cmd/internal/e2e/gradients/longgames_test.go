package gradients

import (
	"fmt"
	"math"
)

// ladder returns a game in which each turn is right with the same chance. Only the turns from first to last count,
// and reward gets the share of them that were right. Turns are numbered from 1, and each has its own logit.
func ladder(turns, first, last int, chance float64, reward func(share float64) float64) *state {
	counted := last - first + 1
	// next has the state after the present turn, for each number of right turns.
	var next []*state
	for right := range counted + 1 {
		next = append(next, end(reward(float64(right)/float64(counted))))
	}
	for turn := turns; turn > 0; turn-- {
		gain := 0
		if first <= turn && turn <= last {
			gain = 1
		}
		var now []*state
		for right := range len(next) - gain {
			now = append(now, choose(fmt.Sprint("turn ", turn), chance, next[right+gain], next[right]))
		}
		next = now
	}
	return next[0]
}

// allRight is won only if every turn is right, which 30 % of the rollouts manage.
func allRight(turns int) game {
	chance := math.Pow(0.3, 1/float64(turns))
	return game{name: fmt.Sprintf("all of %d right", turns), start: ladder(turns, 1, turns, chance, math.Floor)}
}

// partialCredit pays for each right turn from first to last.
func partialCredit(turns, first, last int) game {
	start := ladder(turns, first, last, 0.5, func(share float64) float64 { return share })
	return game{name: fmt.Sprintf("credit for %d to %d of %d", first, last, turns), start: start}
}
