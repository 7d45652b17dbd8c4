package sampler_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/sampler"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// The worst model has one likely id, and all others just below the limit.
func TestNoModelHasMoreThanOneRareTokenInAThousand(t *testing.T) {
	for _, mode := range []rollout.LogprobMode{rollout.LogprobsRaw, rollout.LogprobsProcessed, rollout.LogprobsTempered} {
		for _, temperature := range []float64{0.5, 1, 1.5, 2} {
			below := float64(sampler.RareBelow(vocabulary, temperature, mode))
			worst := 0.0
			for logit := -30.0; logit < 0; logit += 0.05 {
				logits := append(slices.Repeat([]float64{logit}, vocabulary-1), 0)
				sampled := logSoftmax(logits, temperature)[0]
				reported := sampled
				if mode == rollout.LogprobsRaw {
					reported = logSoftmax(logits, 1)[0]
				}
				if reported < below {
					worst = max(worst, (vocabulary-1)*math.Exp(sampled))
				}
			}
			assert.LessOrEqual(t, worst, 0.001, "%s at %g", mode, temperature)
			if mode != rollout.LogprobsRaw || temperature >= 1 {
				assert.Greater(t, worst, 0.0009, "the limit is too lenient for %s at %g", mode, temperature)
			}
		}
	}
	assert.Less(t, sampler.RareBelow(0, 1, rollout.LogprobsRaw), sampler.RareBelow(262_208, 1, rollout.LogprobsRaw))
}

// tokensToProof returns how many tokens it takes if a share of them is rare, or most.
func tokensToProof(seed uint64, share float64, most int) int {
	random := rand.New(rand.NewPCG(seed, 2))
	e := sampler.Evidence{Below: -14}
	for n := range most {
		if random.Float64() >= share {
			e.Add(-1)
			continue
		}
		e.Add(-900)
		if e.Proven() {
			return n + 1
		}
	}
	return most
}

func TestEvidenceTellsBrokenServersFromTheWorstSoundOne(t *testing.T) {
	const tokens = 20_000
	for seed := range slowtest.Size[uint64](t, 50, 1000) {
		require.Equal(t, tokens, tokensToProof(seed, 0.001, tokens), seed)
		require.Less(t, tokensToProof(seed, 0.23, tokens), 150, seed)
		require.Less(t, tokensToProof(seed, 0.03, tokens), 5000, seed)
	}
}

func TestEvidenceIsDecidedByFurtherTokens(t *testing.T) {
	e := sampler.Evidence{Below: -14}
	e.Add(-14, -20)
	e.Add(make([]float32, 77)...)
	require.True(t, e.Undecided())
	e.Add(0)
	require.False(t, e.Undecided() || e.Proven())

	// Each rare token is 50 times as likely on a broken server, and 50^10 < 10^18 < 50^11.
	e.Add(slices.Repeat([]float32{-20}, 10)...)
	require.True(t, e.Undecided())
	e.Add(-20)
	e.Add(make([]float32, 10_000)...)
	require.True(t, e.Proven())
	require.False(t, e.Undecided())
	assert.Contains(t, e.String(), "11 of 11 tokens")
}
