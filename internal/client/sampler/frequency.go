package sampler

import (
	"fmt"
	"math"

	"focus/rollout"
)

const (
	// frequencyProof is ln(10^10). An examination has about 100 sums, so this allows a million commands
	// with 90 examinations each.
	frequencyProof = 10 * math.Ln10
	// A server computes a score in another way than a reply. These allow for the rounding: the first is a
	// share of the temperature, the second a difference of log odds, and the third a probability.
	temperatureTolerance = 0.05
	oddsTolerance        = 0.1
	massTolerance        = 0.002
	// tie is the largest difference of two logprobs whose order rounding can change. It is two steps of
	// bfloat16 for logits from 16 to 32.
	tie = 0.25
)

// choice is a draw among some outcomes. Each has a weight, and a value that a fault would favour or avoid.
type choice struct {
	logWeights, values []float64
	taken              int
}

// logprob returns the logprob of an outcome, after each weight was multiplied by e^(tilt·value).
func (c choice) logprob(outcome int, tilt float64) float64 {
	total := 0.0
	for i, w := range c.logWeights {
		total += math.Exp(w + tilt*c.values[i])
	}
	return c.logWeights[outcome] + tilt*c.values[outcome] - math.Log(total)
}

type choices []choice

func (all choices) logLikelihood(tilt float64) (sum float64) {
	for _, c := range all {
		sum += c.logprob(c.taken, tilt)
	}
	return sum
}

// tiltedBeyond reports whether the draws prove a tilt that is further from 0 than tolerance, on its side of 0.
// Each of multiples gives a tilt to compare with.
func (all choices) tiltedBeyond(tolerance float64, multiples ...float64) bool {
	sound := all.logLikelihood(tolerance)
	for _, m := range multiples {
		gain := all.logLikelihood(m*tolerance) - sound
		if gain >= frequencyProof {
			return true
		}
		if gain <= 0 {
			return false // the likelihood is concave, so larger tilts fit still less
		}
	}
	return false
}

// choicesOf returns the draws among the first ranks, as far as truncation surely keeps those. Their odds do not
// depend on the other ids. The values are the logprobs, so a tilt divides the temperature by 1 + tilt.
func choicesOf(draws []draw, sp rollout.SamplingParams, ranks int) choices {
	var all choices
	for _, d := range draws {
		weights := tempered(d.Top, sp.Temperature)
		weights = weights[:min(ranks, surelyKept(weights, sp))]
		if d.Rank < len(weights) {
			all = append(all, choice{logWeights: weights, values: weights, taken: d.Rank})
		}
	}
	return all
}

// tempered returns the logarithms of the weights at a temperature. The first is 0.
func tempered(top []float32, temperature float64) []float64 {
	weights := make([]float64, len(top))
	for i, lp := range top {
		weights[i] = float64(lp-top[0]) / temperature
	}
	return weights
}

// surelyKept returns how many of the first ranks survive truncation, in whatever order a server applies its three
// kinds, and although it may rank ties in another way.
func surelyKept(logWeights []float64, sp rollout.SamplingParams) int {
	if !sp.Truncates() {
		return len(logWeights)
	}
	margin := tie / sp.Temperature
	// Top-p cuts soonest if it comes last, and if the ids beyond these have no weight.
	kept, total := 0, 0.0
	for kept < len(logWeights) && (sp.TopK == 0 || kept < sp.TopK) && logWeights[kept] > math.Log(sp.MinP)+margin {
		total += math.Exp(logWeights[kept])
		kept++
	}
	before := 0.0
	for i := 0; i < kept && sp.TopP < 1; i++ {
		if before*(1-sp.TopP)*math.Exp(margin) >= (total-before)*sp.TopP { // these are the odds of both
			kept = i
		}
		before += math.Exp(logWeights[i])
	}
	// The best id that may be cut could change places with those that tie with it.
	cut := logWeights[min(kept, len(logWeights)-1)]
	for kept > 0 && logWeights[kept-1] <= cut+margin {
		kept--
	}
	return kept
}

// hasWrongTemperature is for the result of choicesOf.
func (all choices) hasWrongTemperature() bool {
	return all.tiltedBeyond(temperatureTolerance, 3, 5, 9, 20, 80, 400) || all.tiltedBeyond(-temperatureTolerance, 3, 5, 8, 12, 18)
}

// sharpness returns the number by which the temperature must be divided to fit the draws best.
func (all choices) sharpness() float64 {
	low, high := 0.01, 100.0
	for high/low > 1.002 {
		middle := math.Sqrt(low * high)
		if all.logLikelihood(middle*1.001-1) > all.logLikelihood(middle-1) {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// bestShares returns how often the first outcome was taken, and how often it should have been.
func (all choices) bestShares() (drawn, expected float64) {
	for _, c := range all {
		if c.taken == 0 {
			drawn++
		}
		expected += math.Exp(c.logprob(0, 0))
	}
	n := float64(max(1, len(all)))
	return drawn / n, expected / n
}

// tailCount says how many tokens were not among the most likely ones.
type tailCount struct {
	beyond, drawn int
	expected      float64
}

func (t *tailCount) String() string {
	return fmt.Sprintf("%d tokens were not among the %d most likely, where the probabilities give %.0f", t.drawn, t.beyond, t.expected)
}

// wrongTail returns a rank beyond which too few or too many tokens were drawn, or nil.
func wrongTail(draws []draw, sp rollout.SamplingParams) *tailCount {
	// tailChoices gives the least weight of the tail at a temperature above 1, and the most below 1.
	var sides []float64
	if sp.Temperature >= 1 && !sp.Truncates() {
		sides = append(sides, -1)
	}
	if sp.Temperature <= 1 {
		sides = append(sides, 1)
	}
	for _, beyond := range []int{Ranks, 10, 5, 2} {
		for _, side := range sides {
			all := tailChoices(draws, sp.Temperature, beyond, side*massTolerance)
			if all.tiltedBeyond(side*oddsTolerance, 3, 5, 9, 20, 60) {
				drawn, expected := all.bestShares()
				n := float64(len(all))
				return &tailCount{beyond: beyond, drawn: int(math.Round(drawn * n)), expected: expected * n}
			}
		}
	}
	return nil
}

// tailChoices returns each draw as a choice between the ids beyond a rank, which are the first outcome, and the
// others. slack is added to the probability of the former.
func tailChoices(draws []draw, temperature float64, beyond int, slack float64) choices {
	var all choices
	values := []float64{1, 0}
	for _, d := range draws {
		share := tailShare(d.Top, temperature, beyond) + slack
		if share <= 0 || share >= 1 {
			continue // no outcome could speak against the server
		}
		c := choice{logWeights: []float64{math.Log(share), math.Log(1 - share)}, values: values}
		if d.Rank < min(beyond, len(d.Top)) {
			c.taken = 1
		}
		all = append(all, c)
	}
	return all
}

// tailShare returns the probability of the ids beyond a rank, if those after top are each as likely as its last.
func tailShare(top []float32, temperature float64, beyond int) float64 {
	var head, tail, weight, probability float64
	unlisted := 1.0
	for i, lp := range top {
		probability = math.Exp(float64(lp))
		unlisted -= probability
		weight = math.Exp(float64(lp-top[0]) / temperature)
		if i < beyond {
			head += weight
		} else {
			tail += weight
		}
	}
	if temperature > 1 {
		unlisted -= massTolerance // the temperature would multiply an error of rounding
	}
	if unlisted > 0 && probability > 0 {
		tail += weight / probability * unlisted
	}
	return tail / (head + tail)
}
