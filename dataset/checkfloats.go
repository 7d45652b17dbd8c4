package dataset

import (
	"bytes"
	"math"
	"slices"
)

func checkLogprobs(name string, logprobs []float32, sampled []int8, say say) {
	checkFloats(name, logprobs, sampled, indexNoLogprob, ErrLogprob, say)
}

func checkCredit(name string, values []float32, sampled []int8, say say) {
	checkFloats(name, values, sampled, indexNotFinite, ErrCredit, say)
}

// checkFloats checks that a per-token column is 0 where nothing was sampled, and that indexBad finds no bad value among
// the sampled tokens. It goes from reply to reply, because package bytes checks a long run much faster than a loop
// does.
func checkFloats(name string, values []float32, sampled []int8, indexBad func([]float32) int, err error, say say) {
	for at := 0; at < len(values); {
		from := nextOf(sampled, at, 1)
		to := nextOf(sampled, from, 0)
		if i := indexNotZero(values[at:from]); i >= 0 {
			say(err, NoTurn, "%s: %v at %d, which was not sampled", name, values[at+i], at+i)
			return
		}
		if i := indexBad(values[from:to]); i >= 0 {
			say(err, NoTurn, "%s: %v at %d", name, values[from+i], from+i)
			return
		}
		at = to
	}
}

// nextOf returns the first index, from at on, at which a mask has the value. It returns the length of the mask if there
// is none.
func nextOf(mask []int8, at int, value byte) int {
	if i := bytes.IndexByte(littleEndian(mask[at:]), value); i >= 0 {
		return at + i
	}
	return len(mask)
}

func indexNotZero(values []float32) int {
	return slices.IndexFunc(firstIfSame(values), func(x float32) bool { return x != 0 })
}

func indexNotFinite(values []float32) int {
	return slices.IndexFunc(firstIfSame(values), func(x float32) bool { return !finite(x) })
}

func indexNoLogprob(values []float32) int {
	for i, lp := range values {
		if !finite(lp) || lp > 0 {
			return i
		}
	}
	return -1
}

// firstIfSame returns only the first of values if all have the same bits, and otherwise all.
func firstIfSame(values []float32) []float32 {
	if n := len(values); n > 1 && bytes.Equal(littleEndian(values[1:]), littleEndian(values[:n-1])) {
		return values[:1]
	}
	return values
}

// finite reports whether x is neither NaN nor infinite. Both have all bits of the exponent set.
func finite(x float32) bool {
	const exponent = 0xff << 23
	return math.Float32bits(x)&exponent != exponent
}
