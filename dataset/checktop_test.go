package dataset

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestDamagedTopLogprobsAreFound(t *testing.T) {
	ln := func(p float64) float32 { return float32(math.Log(p)) }
	// The row has a prompt of one id, a token with three candidates, and a token whose sampler kept two.
	type parts struct {
		ids      []int32
		logprobs []float32
		mask     [][]int32
	}
	for _, c := range []struct {
		name, want string
		damage     func(*parts)
	}{
		{"none", "", func(*parts) {}},
		{"zeros in the prompt", "not sampled", func(p *parts) { p.ids[0], p.logprobs[0] = 0, 0 }},
		{"a filler of probability 1", "instead of -1 and -Inf", func(p *parts) { p.logprobs[8] = 0 }},
		{"another logprob", "its own is", func(p *parts) { p.logprobs[4] = ln(0.25) }},
		{"out of order", "out of order", func(p *parts) { p.logprobs[5] = ln(0.35) }},
		{"NaN", "impossible", func(p *parts) { p.logprobs[3] = float32(math.NaN()) }},
		{"an id twice", "twice", func(p *parts) { p.ids[5] = 4 }},
		{"without the sampled id", "lack the sampled id", func(p *parts) { p.ids[4] = 3 }},
		{"too much mass", "add up to", func(p *parts) { p.logprobs[3] = ln(0.9) }},
		{"not normalised", "add up to", func(p *parts) { p.logprobs[7] = ln(0.1) }},
		{"outside the mask", "not in the sampling mask", func(p *parts) { p.mask[2] = []int32{8, 2} }},
		{"none for a sampled token", "lack the sampled id", func(p *parts) {
			copy(p.ids[6:], p.ids[:3])
			copy(p.logprobs[6:], p.logprobs[:3])
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := parts{
				ids:      []int32{-1, -1, -1, 4, 5, 6, 8, 7, -1},
				logprobs: []float32{ln(0), ln(0), ln(0), ln(0.4), ln(0.3), ln(0.2), ln(0.75), ln(0.25), ln(0)},
				mask:     [][]int32{{}, {3, 4, 5, 6}, {7, 8}},
			}
			c.damage(&p)
			s := &Sample{
				TokenIDs: []rollout.TokenID{1, 5, 8}, SampledMask: []int8{0, 1, 1}, Logprobs: []float32{0, ln(0.3), ln(0.75)}, Sampling: &Sampling{},
				Arrays: rollout.Arrays{
					rollout.IntArray(rollout.ArrayTopIDs, 0, p.ids, 3), rollout.FloatArray(rollout.ArrayTopLogprobs, 0, p.logprobs, 3),
					rollout.SetArray(rollout.ArraySamplingMask, 0, p.mask),
				},
			}
			said := ""
			checkArrays(s, func(_ error, _ int, format string, args ...any) { said = fmt.Sprintf(format, args...) })
			require.Contains(t, said, c.want)
			require.Equal(t, c.want == "", said == "", said)
		})
	}
}
