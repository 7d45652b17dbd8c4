package sampler

import (
	"fmt"
	"math"
	"slices"

	"focus/rollout"
)

const (
	// leastTokens is how many tokens a server must have given to pass.
	leastTokens = 1024
	// leastOthers is how many draws of other tokens than the most likely one must be expected. With fewer,
	// a greedy sampler could pass.
	leastOthers = 40
	// largestNoise is ten times the mean difference between bfloat16 and float32.
	largestNoise = 0.5
)

// judge gives the verdict on tokens that were sampled with sp.
func (r *Result) judge(draws []draw, sp rollout.SamplingParams) {
	r.Tokens = len(draws)
	r.Noise = noiseOf(draws, sp)
	among := choicesOf(draws, sp, Ranks)
	r.Drawn, r.Expected = among.bestShares()
	repeated := slices.DeleteFunc(slices.Clone(draws), func(d draw) bool { return !d.repeated })
	r.Repeated = len(repeated)
	switch {
	case isWrong(draws, sp):
		r.Fault, r.Cure = nameFault(draws, sp)
	case isWrong(repeated, sp):
		fault, _ := nameFault(repeated, sp)
		r.Fault = "where the text repeats itself, so that n-grams give drafts, " + fault
		r.Cure = CureDrafts
	case r.Noise != nil && r.Noise.Mean > largestNoise:
		r.Fault = fmt.Sprintf("the logprobs of its replies differ from its own scores by %.2f on average", r.Noise.Mean)
		r.Cure = CureDrafts
	case len(draws) < leastTokens:
		r.Untested = fmt.Sprintf("the server gave only %d tokens in time, and %d are needed", len(draws), leastTokens)
	case (1-r.Expected)*float64(len(among)) < leastOthers:
		r.Untested = fmt.Sprintf("in %d tokens, the model had too few real choices", len(draws))
	}
}

func isWrong(draws []draw, sp rollout.SamplingParams) bool {
	return choicesOf(draws, sp, Ranks).hasWrongTemperature() || wrongTail(draws, sp) != nil
}

// nameFault finds the description that fits a sampler which is proven wrong.
func nameFault(draws []draw, sp rollout.SamplingParams) (fault, cure string) {
	tail := wrongTail(draws, sp)
	firsts := slices.DeleteFunc(slices.Clone(draws), func(d draw) bool { return !d.first })
	later := slices.DeleteFunc(slices.Clone(draws), func(d draw) bool { return d.first })
	greedyLater := len(later) > 0 && looksGreedy(later)
	reached := ranksReached(draws)
	// A hidden top-k looks like a low temperature, unless only the ranks that it leaves are compared.
	among := choicesOf(draws, sp, min(reached, Ranks))
	switch {
	case looksGreedy(firsts) && looksGreedy(later):
		return "it samples greedily: it takes the most likely token, whatever the temperature is", cureOverride
	case greedyLater:
		return "it verifies drafts greedily: only the first token of a reply is sampled", CureDrafts
	case among.hasWrongTemperature():
		// Drafts that are accepted too easily and a hidden top-p have this effect too.
		return fmt.Sprintf("it samples as at temperature %.2f when it is asked for %g", sp.Temperature/among.sharpness(), sp.Temperature), cureBoth
	case tail != nil && float64(tail.drawn) > tail.expected:
		return "it draws unlikely tokens too often: " + tail.String(), cureBoth
	case reached <= Ranks:
		return fmt.Sprintf("it has a hidden top-k of about %d: less likely tokens are never drawn", reached), cureOverride
	}
	// All ranks were reached and their temperature is right, so it is the tail that has given the proof.
	return "it has a hidden top-k or top-p: " + tail.String(), cureOverride
}

// looksGreedy reports whether all but one in 200 draws have taken the most likely token, or one that ties with it.
func looksGreedy(draws []draw) bool {
	others := 0
	for _, d := range draws {
		if d.Rank == len(d.Top) || d.Top[0]-d.Top[d.Rank] > tie {
			others++
		}
	}
	return others <= len(draws)/200
}

// ranksReached returns the smallest top-k that allows all draws. It is above [Ranks] if that cannot be told.
func ranksReached(draws []draw) int {
	reached := 0
	for _, d := range draws {
		if d.Rank == len(d.Top) {
			return math.MaxInt
		}
		reached = max(reached, d.Rank+1)
	}
	return reached
}
