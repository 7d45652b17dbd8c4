package gradients

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// treesPerLoop is the number of trees, and of groups, in one iteration of the benchmark.
const treesPerLoop = 500

// BenchmarkNoiseTimesCost compares the recommended tree with groups of 8. A ratio of 0.9 means that the tree needs
// 0.9 times the sampled turns for an equally precise gradient. Each ± is half of a 95 % interval.
//
// "moves" takes the variance of the game's gradient as the noise. "wording" takes that of tokens which change no
// reward, as if each turn had the same number of them.
func BenchmarkNoiseTimesCost(b *testing.B) {
	for _, c := range []struct {
		kind  string
		game  game
		steps int
	}{
		{"long", allRight(8), 4},
		{"long", partialCredit(8, 1, 8), 4},
		{"long", allRight(16), 8},
		{"long", partialCredit(16, 1, 16), 8},
		{"decided early", partialCredit(8, 1, 2), 4},
		{"decided late", partialCredit(8, 7, 8), 4},
		{"short", partialCredit(3, 1, 3), 4},
		{"early fork", partialCredit(8, 1, 8), 1},
		{"early fork", partialCredit(16, 1, 16), 4},
		{"late fork", partialCredit(8, 1, 8), 7},
	} {
		b.Run(fmt.Sprintf("%s/%s/steps=%d", c.kind, c.game.name, c.steps), func(b *testing.B) {
			var trees, groups []update
			for seed := 0; b.Loop(); seed += 2 {
				// The seeds differ, because the interval of the ratio takes the two sides as independent.
				moreTrees, _ := pairs(5, c.steps).sample(b, c.game, treesPerLoop, seed)
				moreGroups, _ := group(8).with(rloo).sample(b, c.game, treesPerLoop, seed+1)
				trees = append(trees, moreTrees...)
				groups = append(groups, moreGroups...)
			}
			// Noise can be compared only between gradients that have the same mean.
			for _, updates := range [][]update{trees, groups} {
				m := average(c.game, updates)
				require.Equal(b, unbiased, m.verdict(), m.String())
			}
			reportRatio(b, "moves", trees, groups, c.game.truth().squaredError)
			reportRatio(b, "wording", trees, groups, func(u update) float64 { return u.squares })
		})
	}
}

// squaredError returns the squared distance of an update from this gradient.
func (g gradient) squaredError(u update) float64 {
	var sum float64
	for choice, truth := range g {
		gap := u.gradient[choice] - truth
		sum += gap * gap
	}
	return sum
}

func reportRatio(b *testing.B, name string, trees, groups []update, noise func(update) float64) {
	ofTrees, errorOfTrees := noiseTimesCost(trees, noise)
	ofGroups, errorOfGroups := noiseTimesCost(groups, noise)
	ratio := ofTrees / ofGroups
	b.ReportMetric(ratio, name)
	b.ReportMetric(1.96*ratio*math.Hypot(errorOfTrees, errorOfGroups), name+"±")
}

func noiseTimesCost(updates []update, noise func(update) float64) (product, relativeError float64) {
	mean, standardError := meanOf(updates, noise)
	// All rollouts of these games have one length, so the cost has no error.
	cost, _ := meanOf(updates, func(u update) float64 { return u.turns })
	return mean * cost, standardError / mean
}
