package dataset

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// longRow has two replies, and is longer than the words and runs in which the checks read it.
func longRow() *Sample {
	const n = 43
	s := &Sample{TokenIDs: make([]int32, n), SampledMask: make([]int8, n), Logprobs: make([]float32, n), PromptLen: 9, Valid: true, Exact: true}
	for i := range n {
		if i >= 9 && i < 20 || i >= 31 {
			s.SampledMask[i], s.Logprobs[i] = 1, -1
		}
	}
	s.LossMask = slices.Clone(s.SampledMask)
	return s
}

func problemsOf(check func(say)) (all []string) {
	check(func(_ error, _ int, format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) })
	return all
}

func TestABadNumberIsFoundAtEachPosition(t *testing.T) {
	for i, sampled := range longRow().SampledMask {
		for _, x := range []float64{math.NaN(), math.Inf(1), math.Inf(-1), 2, -2, math.Copysign(0, -1)} {
			s := longRow()
			s.Logprobs[i] = float32(x)
			var ofLogprobs, ofCredit []string
			switch problem := fmt.Sprintf("c: %v at %d", x, i); {
			case sampled == 0 && x != 0:
				ofLogprobs = []string{problem + ", which was not sampled"}
				ofCredit = ofLogprobs
			case math.IsNaN(x) || math.IsInf(x, 0):
				ofLogprobs = []string{problem}
				ofCredit = ofLogprobs
			case x > 0:
				ofLogprobs = []string{problem}
			}
			require.Equal(t, ofLogprobs, problemsOf(func(say say) { checkLogprobs("c", s.Logprobs, s.SampledMask, say) }), "%v at %d", x, i)
			require.Equal(t, ofCredit, problemsOf(func(say say) { checkCredit("c", s.Logprobs, s.SampledMask, say) }), "%v at %d", x, i)
		}
	}
}

func TestARunOfEqualBadNumbersIsFound(t *testing.T) {
	s := longRow()
	setAll(s.Logprobs[9:20], float32(math.Inf(1)))
	require.Equal(t, []string{"c: +Inf at 9"}, problemsOf(func(say say) { checkCredit("c", s.Logprobs, s.SampledMask, say) }))
	setAll(s.Logprobs[:9], 1)
	require.Equal(t, []string{"c: 1 at 0, which was not sampled"}, problemsOf(func(say say) { checkCredit("c", s.Logprobs, s.SampledMask, say) }))
}

func TestABadMaskIsFoundAtEachPosition(t *testing.T) {
	require.Empty(t, problemsOf(func(say say) { checkMasks(longRow(), say) }))
	for i := range longRow().SampledMask {
		for _, bad := range [][2]int8{{0, 1}, {2, 0}, {-1, 1}, {1, 3}} {
			s := longRow()
			s.SampledMask[i], s.LossMask[i] = bad[0], bad[1]
			got := problemsOf(func(say say) { checkMasks(s, say) })
			require.Len(t, got, 1, "%v at %d", bad, i)
			require.Contains(t, got[0], fmt.Sprintf(" at %d", i))
		}
	}
}
