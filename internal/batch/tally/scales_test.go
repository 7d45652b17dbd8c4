package tally

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// rewards makes a task, and returns the function that draws a reward for it.
type rewards func(*rand.Rand) func() float64

func alike(draw func(*rand.Rand) float64) rewards {
	return func(r *rand.Rand) func() float64 { return func() float64 { return draw(r) } }
}

func coin(r *rand.Rand, chance float64) float64 {
	if r.Float64() < chance {
		return 1
	}
	return 0
}

// firstAlarm plays up to 400 groups, and returns after how many of them a running job would warn, or 0.
func firstAlarm(task rewards, size int, seed uint64) int {
	r := rand.New(rand.NewPCG(seed, uint64(size)))
	var c Counters
	for played := 1; played <= 400; played++ {
		draw := task(r)
		group := make([]float64, size)
		for i := range group {
			group[i] = draw()
		}
		if width := slices.Max(group) - slices.Min(group); width > 0 {
			c.Scale(width)
		}
		if _, warns := c.t.Scales.Magnified(); warns {
			return played
		}
	}
	return 0
}

func TestOrdinaryRewardsRaiseNoAlarm(t *testing.T) {
	for name, task := range map[string]rewards{
		"binary":                     alike(func(r *rand.Rand) float64 { return coin(r, 0.8) }),
		"uniform":                    alike((*rand.Rand).Float64),
		"normal":                     alike((*rand.Rand).NormFloat64),
		"exponential":                alike((*rand.Rand).ExpFloat64),
		"lognormal":                  alike(func(r *rand.Rand) float64 { return math.Exp(r.NormFloat64()) }),
		"binary with a rare outlier": alike(func(r *rand.Rand) float64 { return coin(r, 0.5) - 100*coin(r, 0.0005) }),
		"a judge from 1 to 5":        alike(func(r *rand.Rand) float64 { return float64(1 + r.IntN(5)) }),
		"the share of 20 tests": func(r *rand.Rand) func() float64 {
			chance := r.Float64()
			return func() (share float64) {
				for range 20 {
					share += coin(r, chance) / 20
				}
				return share
			}
		},
		"a reward model whose tasks have far other means": func(r *rand.Rand) func() float64 {
			mean := 30 * r.NormFloat64()
			return func() float64 { return mean + r.NormFloat64() }
		},
		"tasks with other deviations": func(r *rand.Rand) func() float64 {
			deviation := math.Exp(0.7 * r.NormFloat64())
			return func() float64 { return deviation * r.NormFloat64() }
		},
	} {
		for _, size := range []int{2, 4, 8, 16} {
			for seed := range uint64(10) {
				assert.Zero(t, firstAlarm(task, size, seed), "%s, groups of %d, seed %d", name, size, seed)
			}
		}
	}
}

func TestASmallPenaltyBesideASuccessRaisesTheAlarm(t *testing.T) {
	// A careful move costs the penalty. By enumeration, grpo makes it rarer in groups of 8, although it pays.
	careful := func(quick, slow, penalty, unit float64) rewards {
		return alike(func(r *rand.Rand) float64 {
			if coin(r, 0.5) == 0 {
				return unit * coin(r, quick)
			}
			return unit * (coin(r, slow) - penalty)
		})
	}
	for name, task := range map[string]rewards{
		"mostly right":             careful(0.8, 0.9, 0.01, 1),
		"mostly wrong":             careful(0.05, 0.15, 0.01, 1),
		"a larger penalty":         careful(0.1, 0.2, 0.025, 1),
		"points":                   careful(0.8, 0.9, 0.01, 100),
		"a penalty for each token": alike(func(r *rand.Rand) float64 { return coin(r, 0.85) - 1e-4*float64(r.IntN(500)) }),
	} {
		for seed := range uint64(10) {
			assert.NotZero(t, firstAlarm(task, 8, seed), "%s, seed %d", name, seed)
		}
	}
	assert.Zero(t, firstAlarm(careful(0.45, 0.55, 0.01, 1), 8, 0), "nearly each group has a success and a failure")
}

func TestTheLimitsOfTheAlarm(t *testing.T) {
	for name, c := range map[string]struct {
		scales Scales
		warns  bool
	}{
		"no group":                 {nil, false},
		"just enough":              {Scales{0: 5, -4: 20}, true},
		"too few narrow groups":    {Scales{0: 5, -4: 19}, false},
		"too few wide groups":      {Scales{0: 4, -4: 20}, false},
		"not narrow enough":        {Scales{0: 5, -3: 20}, false},
		"a tenth is narrow":        {Scales{0: 180, -4: 20}, true},
		"less is narrow":           {Scales{0: 181, -4: 20}, false},
		"a twentieth is wide":      {Scales{0: 10, -4: 190}, true},
		"less is wide":             {Scales{0: 9, -4: 191}, false},
		"a gap between the two":    {Scales{0: 5, -1: 50, -2: 3, -3: 3, -4: 21}, true},
		"groups that fill the gap": {Scales{0: 5, -2: 3, -3: 4, -4: 21}, false},
	} {
		_, warns := c.scales.Magnified()
		assert.Equal(t, c.warns, warns, name)
	}
}

func TestScalesAddUp(t *testing.T) {
	var all Tally
	for _, width := range []float64{1, 0.99, 1.01, 0.01} {
		var c Counters
		c.Scale(width)
		all.Add(&c.t)
	}
	require.Equal(t, Scales{0: 3, -7: 1}, all.Scales)
}
