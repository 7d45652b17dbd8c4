// Package rounding tells other weights from other rounding, by the logprobs that two engines give the same text.
//
// Rounding moves the logprob of an unlikely token much more than that of a likely one. It can also send a token to
// another expert, which moves its logprob by any amount. So the mean over all tokens mostly measures rounding.
// bench/weights has the figures of real models.
package rounding

import (
	"cmp"
	"math"
	"slices"
)

// Limit is the largest [Distance], in nats, that the same weights explain: with other kernels, in bfloat16 or in FP8.
const Limit = 0.1

// mostOfAToken keeps a few tokens that went to other experts from deciding.
const mostOfAToken = 1

// Distance returns the mean absolute difference between two lists of logprobs, over the third of the tokens that are
// the most likely in either list. It chooses by rank, so that it also works for a model that is sure of no token. It
// ignores the end of the longer list.
func Distance[F float32 | float64](a, b []F) (mean float64) {
	tokens := make([]int, min(len(a), len(b)))
	for i := range tokens {
		tokens[i] = i
	}
	slices.SortStableFunc(tokens, func(i, j int) int { return cmp.Compare(max(a[j], b[j]), max(a[i], b[i])) })
	surest := tokens[:(len(tokens)+2)/3]
	for _, i := range surest {
		mean += min(math.Abs(float64(a[i]-b[i])), mostOfAToken) / float64(len(surest))
	}
	return mean
}
