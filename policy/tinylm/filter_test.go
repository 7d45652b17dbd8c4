package tinylm

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// byWeight sorts the ids with positive weights, as release 0.4.0 did, and returns the running sums of the first k.
func byWeight(weights []float32, k int) (ids []int, sums []float64) {
	for id, w := range weights {
		if w > 0 {
			ids = append(ids, id)
		}
	}
	slices.SortStableFunc(ids, func(a, b int) int { return cmp.Compare(weights[b], weights[a]) })
	sum := 0.0
	for _, id := range ids[:min(len(ids), k)] {
		sum += float64(weights[id])
		sums = append(sums, sum)
	}
	return ids, sums
}

func TestFilterKeepsWhatSortingKeeps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		logits := floats(t, "logits", rapid.SampledFrom([]int{1, 5, 100, 300}).Draw(t, "vocabulary"))
		if rapid.Bool().Draw(t, "ties") {
			for id, logit := range logits {
				logits[id] = float32(math.Round(float64(logit)))
			}
		}
		s := newSampler(sampling{TopK: rapid.SampledFrom([]int{0, 0, 1, 5, 70, 1000}).Draw(t, "k")}, processedLogprobs)
		s.weigh(logits, rapid.SampledFrom([]float64{0.2, 0.7, 1, 50}).Draw(t, "temperature"))
		weights := slices.Clone(s.weight)
		ids, sums := byWeight(weights, cmp.Or(s.sampling.TopK, len(logits)))
		shares := []float64{0, 1e-300, 0.5, 0.95, 1}
		for i := 0; i < len(sums); i += 1 + i/4 {
			share := sums[i] / sums[len(sums)-1] // here the order of a sum decides
			shares = append(shares, math.Nextafter(share, 0), share, math.Nextafter(share, 1))
		}
		for _, p := range shares {
			kept := len(sums)
			if p > 0 && p < 1 {
				kept = 1 + slices.IndexFunc(sums, func(sum float64) bool { return sum >= p*sums[len(sums)-1] })
			}
			want := slices.Clone(weights)
			for _, id := range ids[kept:] {
				want[id] = 0
			}
			copy(s.weight, weights)
			s.sampling.TopP = p
			s.filter()
			same := slices.EqualFunc(want, s.weight, func(a, b float32) bool { return cmp.Compare(a, b) == 0 })
			require.True(t, same, "top-p %v: want %v, got %v", p, want, s.weight)
		}
	})
}

func TestFilterSortsFewIDs(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	logits := make([]float32, 50000)
	for id := range logits {
		logits[id] = float32(rng.NormFloat64() * 3)
	}
	for _, sampling := range []sampling{{Temperature: 1, TopP: 0.95}, {Temperature: 1, TopK: 5000}} {
		s := newSampler(sampling, processedLogprobs)
		s.draw(logits)
		require.Less(t, cap(s.ranks), len(logits)/50, "%+v", sampling)
	}
}
