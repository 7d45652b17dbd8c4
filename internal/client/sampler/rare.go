package sampler

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"focus/rollout"
)

// ErrImpossible says that a server has returned more unlikely tokens than its logprobs allow.
var ErrImpossible = errors.New("the server does not sample from its own logprobs")

// Cures for a sampler that is wrong.
const (
	// CureDrafts names the usual cause.
	CureDrafts = "start it without speculative decoding (vLLM: --speculative-config; SGLang: --speculative-algorithm) and without --logits-processors"

	cureOverride = "remove what overrides the sampling parameters of a request, such as a proxy or --logits-processors"
	cureBoth     = CureDrafts + ", and remove any proxy that overrides the sampling parameters"
)

const (
	// soundShare is the largest share of rare tokens on a sound server. It also leaves room for a GPU's sampler,
	// whose random numbers have few bits: one token with any logprob proves nothing.
	soundShare = 0.001
	// brokenShare is the share against which that is tested. The evidence grows from a share of 1.3 % on.
	brokenShare = 0.05
	// rareProof is ln(10^18). The sum can begin at each token, and this allows a million jobs of 10^12 tokens.
	rareProof = 18 * math.Ln10
	// largestVocabulary stands for a vocabulary of unknown size. It is twice the size of Gemma 3's.
	largestVocabulary = 1 << 19
)

// RareBelow returns the logprob below which a sound server has at most one token in 1,000. vocabulary is the
// number of the model's ids, or 0 if that is not known.
//
// V ids with a probability below e^-x each have less than V·e^-x together. Truncation and a temperature below 1
// only make them rarer. A temperature T above 1 lifts a raw probability p to at most p^(1/T).
func RareBelow(vocabulary int, temperature float64, mode rollout.LogprobMode) float32 {
	limit := math.Log(soundShare / float64(cmp.Or(vocabulary, largestVocabulary)))
	if mode == rollout.LogprobsRaw {
		limit *= max(1, temperature)
	}
	return float32(limit)
}

// Evidence says how strongly the latest tokens speak against their server. It is Page's CUSUM test: a rare token
// raises it, and 78 usual ones take that back.
type Evidence struct {
	// Below is the result of [RareBelow].
	Below float32
	// Tokens counts the tokens since the evidence was last 0, and Rare the rare ones among them.
	Tokens, Rare int
}

// Add takes the logprobs of sampled tokens. Nothing takes a proof back.
func (e *Evidence) Add(logprobs ...float32) {
	for _, lp := range logprobs {
		rare := lp < e.Below
		if !rare && e.Rare == 0 {
			continue
		}
		if e.Proven() {
			return
		}
		e.Tokens++
		if rare {
			e.Rare++
		}
		if e.sum() <= 0 {
			*e = Evidence{Below: e.Below}
		}
	}
}

// Undecided reports whether more tokens are needed to clear the server or to refuse it.
func (e *Evidence) Undecided() bool { return e.Rare > 0 && !e.Proven() }

// Proven reports whether the tokens cannot have been drawn from their logprobs.
func (e *Evidence) Proven() bool { return e.Rare > 0 && e.sum() >= rareProof }

func (e *Evidence) String() string {
	return fmt.Sprintf("%d of %d tokens in a row have a logprob below %.1f, and at most 1 in 1,000 can", e.Rare, e.Tokens, e.Below)
}

func (e *Evidence) sum() float64 {
	ofRare := float64(e.Rare) * math.Log(brokenShare/soundShare)
	ofUsual := float64(e.Tokens-e.Rare) * math.Log((1-brokenShare)/(1-soundShare))
	return ofRare + ofUsual
}
