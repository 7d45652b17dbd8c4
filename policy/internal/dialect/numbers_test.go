package dialect

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// padded leaves room after a value, which the fast paths need.
func padded(text string) []byte { return []byte(text + "," + strings.Repeat("7", 40)) }

func sameAsStrconv(t require.TestingT, text string) (quick bool) {
	got, n := quickFloat(padded(text))
	if n == 0 {
		return false
	}
	want, err := strconv.ParseFloat(text[:n], 32)
	if err != nil || math.Float32bits(got) != math.Float32bits(float32(want)) || numberByte(padded(text)[n]) {
		require.Failf(t, "differs from strconv", "%q: got %v from %d bytes, want %v, %v", text, got, n, want, err)
	}
	return true
}

func TestLogprobsHaveTheBitsOfStrconv(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 30_000 {
		v := -float32(math.Exp(2 - 25*rng.Float64()))
		python := strconv.FormatFloat(float64(v), 'g', -1, 64)
		require.True(t, sameAsStrconv(t, python), "%s takes the slow path", python)
		tie := (float64(v) + float64(math.Nextafter32(v, 0))) / 2
		beside := math.Float64frombits(math.Float64bits(tie) + rng.Uint64N(200) - 100)
		for _, f := range []float64{float64(v), tie, beside, tie * 1e-30} {
			sameAsStrconv(t, strconv.FormatFloat(f, "ef"[rng.IntN(2)], rng.IntN(28), 64))
		}
	}
}

func FuzzQuickFloat(f *testing.F) {
	for _, text := range []string{"-0.0", "0.0", "1.", "1.e-05", "1.5e-055", "1.5e-5", "1.5E-05", "1.5e+05", "1.2.3", "-.5", "0.1:", "0.1/", "0.1\xff9"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { sameAsStrconv(t, text) })
}

func TestSkipEndsWhereTheValueEnds(t *testing.T) {
	text := rapid.StringOfN(rapid.RuneFrom([]rune(`[]{}"\a`)), 0, 3, -1)
	item := rapid.OneOf(text.AsAny(), rapid.Int().AsAny(), rapid.SliceOf(text).AsAny(), rapid.MapOf(text, text).AsAny())
	rapid.Check(t, func(t *rapid.T) {
		list, err := json.Marshal(rapid.SliceOfN(item, 0, 3).Draw(t, "list"))
		require.NoError(t, err)
		s := scan{b: padded(string(list) + `,"]"]`)}
		s.skip()
		require.Equal(t, string(list), string(s.b[:s.i]))
	})
}
