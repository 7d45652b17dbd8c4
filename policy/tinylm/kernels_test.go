package tinylm

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestExp(t *testing.T) {
	worst := 0.0
	for x := float32(-86.9); x < 88; x += 0.00371 {
		want := math.Exp(float64(x))
		worst = max(worst, math.Abs(float64(exp32(x))-want)/want)
	}
	require.Less(t, worst, 2e-7, "relative error")
	t.Logf("largest relative error: %.2g", worst)
	require.Equal(t, float32(1), exp32(0))
	require.Zero(t, exp32(float32(math.Inf(-1))))
	require.Equal(t, exp32(88), exp32(1000), "large values are limited")
	require.True(t, math.IsNaN(float64(exp32(float32(math.NaN())))))
}

// floats draws n values. Some of them are special, such as NaN, infinity or a number at a limit of exp32.
func floats(t *rapid.T, label string, n int) []float32 {
	special := []float32{
		0, float32(math.Copysign(0, -1)), float32(math.Inf(1)), float32(math.Inf(-1)), float32(math.NaN()),
		math.Float32frombits(0x7f801234), math.SmallestNonzeroFloat32, -3e-39, math.MaxFloat32, -87, 88, -86.99999, 88.00001, 1e30,
	}
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, label), 1))
	odd := rapid.SampledFrom([]float64{0, 0, 0.01, 0.3}).Draw(t, label+" special share")
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(rng.NormFloat64() * 5)
		if rng.Float64() < odd {
			v[i] = special[rng.IntN(len(special))]
		}
	}
	return v
}

// requireSameBits treats all NaN values as equal, because their bits depend on the order of operands.
func requireSameBits(t *rapid.T, want, got []float32) {
	require.Len(t, got, len(want))
	for i := range want {
		if want[i] != want[i] && got[i] != got[i] || math.Float32bits(want[i]) == math.Float32bits(got[i]) {
			continue
		}
		require.Equal(t, math.Float32bits(want[i]), math.Float32bits(got[i]), "element %d: want %g, got %g", i, want[i], got[i])
	}
}

func TestSoftmaxAndGateAreTheSameInAssembly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := floats(t, "s", lanes*rapid.IntRange(0, 9).Draw(t, "panels"))
		scale := rapid.SampledFrom([]float32{1, 0.17, 3, 1e-3, 1e30}).Draw(t, "scale")
		want := slices.Clone(s)
		sum := softmaxPlain(want, scale)
		requireSameBits(t, []float32{sum}, []float32{softmax(s, scale)})
		requireSameBits(t, want, s)

		n := rapid.IntRange(0, 50).Draw(t, "n")
		a, b := floats(t, "a", n), floats(t, "b", n)
		want, got := make([]float32, n), make([]float32, n)
		gatePlain(want, a, b)
		gate(got, a, b)
		requireSameBits(t, want, got)
	})
}

// TestForwardDoesNotDependOnChunks compares the logits of one pass with those of random chunks that are computed
// together with other sequences.
func TestForwardDoesNotDependOnChunks(t *testing.T) {
	models := []*Model{randomModel(smallShape, 9), randomModelIn(fused|paired, smallShape, 9)}
	rapid.Check(t, func(t *rapid.T) {
		m := models[rapid.IntRange(0, 1).Draw(t, "model")]
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		ids := randomIDs(rng, rapid.IntRange(1, 50).Draw(t, "length"), m.Vocab)
		want := m.logits(ids)
		var cut kvCache
		var s scratch
		for at := 0; at < len(ids); {
			n := rapid.IntRange(1, len(ids)-at).Draw(t, "chunk")
			var before, after kvCache
			m.forward(&s, []span{
				{seq: &before, ids: randomIDs(rng, 1+rng.IntN(5), m.Vocab)},
				{seq: &cut, ids: ids[at : at+n]},
				{seq: &after, ids: randomIDs(rng, 1+rng.IntN(5), m.Vocab)},
			})
			at += n
			got := m.predict(&s, []row{{&before, 0}, {&cut, at - 1}})[stride(m.Vocab):]
			require.Equal(t, want[at-1], got[:m.Vocab])
		}
	})
}
