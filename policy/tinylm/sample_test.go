package tinylm

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// toy has the logits of the probabilities 0.5, 0.05, 0.25 and 0.2, which are not sorted.
var toy = []float32{
	float32(math.Log(0.5)), float32(math.Log(0.05)), float32(math.Log(0.25)), float32(math.Log(0.2)),
}

// probabilities returns the exact distribution that a sampler samples from.
func probabilities(s *sampler, logits []float32) map[int32]float64 {
	s.weigh(logits, s.sampling.Temperature)
	s.filter()
	out := map[int32]float64{}
	for id, w := range s.weight {
		if w > 0 {
			out[int32(id)] = float64(w) / s.total()
		}
	}
	return out
}

func TestDistributions(t *testing.T) {
	for name, c := range map[string]struct {
		sampling sampling
		want     map[int32]float64
	}{
		"softmax":                            {sampling{Temperature: 1}, map[int32]float64{0: 0.5, 1: 0.05, 2: 0.25, 3: 0.2}},
		"temperature 0.5":                    {sampling{Temperature: 0.5}, map[int32]float64{0: 0.25 / 0.355, 1: 0.0025 / 0.355, 2: 0.0625 / 0.355, 3: 0.04 / 0.355}},
		"top-k 2":                            {sampling{Temperature: 1, TopK: 2}, map[int32]float64{0: 2.0 / 3, 2: 1.0 / 3}},
		"top-k beyond the vocabulary":        {sampling{Temperature: 1, TopK: 9}, map[int32]float64{0: 0.5, 1: 0.05, 2: 0.25, 3: 0.2}},
		"top-p keeps the id that reaches it": {sampling{Temperature: 1, TopP: 0.6}, map[int32]float64{0: 2.0 / 3, 2: 1.0 / 3}},
		"top-p keeps at least one id":        {sampling{Temperature: 1, TopP: 1e-9}, map[int32]float64{0: 1}},
		"min-p is relative to the highest":   {sampling{Temperature: 1, MinP: 0.3}, map[int32]float64{0: 0.5 / 0.95, 2: 0.25 / 0.95, 3: 0.2 / 0.95}},
		"top-p comes after top-k":            {sampling{Temperature: 1, TopK: 2, TopP: 0.66}, map[int32]float64{0: 1}},
		"truncation comes after temperature": {sampling{Temperature: 0.5, MinP: 0.3}, map[int32]float64{0: 1}},
	} {
		got := probabilities(newSampler(c.sampling, rawLogprobs), toy)
		require.Len(t, got, len(c.want), "%s: %v", name, got)
		for id, p := range c.want {
			require.InDelta(t, p, got[id], 1e-6, "%s: id %d of %v", name, id, got)
		}
	}
}

func TestEqualLogitsAreOrderedByID(t *testing.T) {
	require.Equal(t, map[int32]float64{0: 0.5, 1: 0.5}, probabilities(newSampler(sampling{Temperature: 1, TopK: 2}, rawLogprobs), []float32{1, 1, 1, 1}))
	id, _ := newSampler(sampling{}, rawLogprobs).draw([]float32{0, 2, 2})
	require.EqualValues(t, 1, id)
}

// TestSamplesFollowTheDistribution compares samples with the exact distribution by Pearson's chi-square test. The
// seeds are fixed.
func TestSamplesFollowTheDistribution(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	logits := make([]float32, 40)
	for i := range logits {
		logits[i] = float32(rng.NormFloat64()) * 1.5
	}
	for name, sampling := range map[string]sampling{
		"softmax": {Temperature: 1}, "hot": {Temperature: 2}, "cold": {Temperature: 0.7},
		"top-k": {Temperature: 1, TopK: 7}, "top-p": {Temperature: 1, TopP: 0.8}, "min-p": {Temperature: 1, MinP: 0.1},
	} {
		draws := slowtest.Size(t, 10000.0, 40000.0)
		want := probabilities(newSampler(sampling, rawLogprobs), logits)
		seen := map[int32]int{}
		for seed := range uint64(draws) { // one sample for each seed, because results of different seeds must be independent
			sampling.Seed = seed
			id, lp := newSampler(sampling, processedLogprobs).draw(logits)
			require.InDelta(t, math.Log(want[id]), lp, 1e-5, "%s: processed logprob of id %d", name, id)
			seen[id]++
		}
		chi, cells := 0.0, 0.0
		for id, p := range want {
			if expect := p * draws; expect >= 5 {
				chi += (float64(seen[id]) - expect) * (float64(seen[id]) - expect) / expect
				cells++
			}
		}
		// With k = cells-1, the mean is k and the variance 2k. Allow 5 standard deviations.
		require.Less(t, chi, cells-1+5*math.Sqrt(2*(cells-1)), "%s: chi-square over %v cells", name, cells)
	}
}

func TestLogprobModes(t *testing.T) {
	topTwo := sampling{Temperature: 0.5, TopK: 2, Seed: 3}
	id, raw := newSampler(topTwo, rawLogprobs).draw(toy)
	same, processed := newSampler(topTwo, processedLogprobs).draw(toy)
	require.Equal(t, id, same, "the mode must not change the sample")
	require.InDelta(t, toy[id], raw, 1e-6)
	require.InDelta(t, math.Log(probabilities(newSampler(topTwo, rawLogprobs), toy)[id]), processed, 1e-6)
	_, greedy := newSampler(sampling{TopK: 1}, processedLogprobs).draw(toy)
	require.InDelta(t, math.Log(0.5), greedy, 1e-6, "greedy sampling reports raw logprobs")
}

func TestExtremeLogits(t *testing.T) {
	logits := []float32{-1e30, 300, -300, float32(math.Inf(-1))}
	for seed := range uint64(100) {
		id, lp := newSampler(sampling{Temperature: 1, Seed: seed}, processedLogprobs).draw(logits)
		require.EqualValues(t, 1, id)
		require.Zero(t, lp)
	}
}

func TestATotalThatIsTooHighPicksTheLastKeptID(t *testing.T) {
	s := newSampler(sampling{Temperature: 1}, processedLogprobs)
	s.weight = []float32{1, 0, 0.5, 0, 0}
	require.EqualValues(t, 2, s.pick(1e30))
}
