package tinylm

import (
	"errors"
	"slices"

	"focus/internal/turn/logprobs"
	"focus/rollout"
)

// top returns the k most likely ids of the last draw, with logprobs in the sampler's mode. With processed logprobs, it
// leaves out the ids that the filters have dropped.
func (s *sampler) top(logits []float32, k int) []logprobs.Candidate {
	temperature := s.sampling.Temperature
	canDraw := func(id int) bool { return s.weight[id] > 0 }
	if s.mode == rawLogprobs || temperature == 0 {
		temperature = 1
		canDraw = func(int) bool { return true }
	}
	// draw has left the weights from which it computed the logprob of the sampled id.
	logTotal := ln(s.total())
	highest := float64(logits[argmax(logits)])
	var top []logprobs.Candidate
	for _, id := range mostLikely(logits, k, canDraw) {
		top = append(top, logprobs.Candidate{ID: id, Logprob: float32((float64(logits[id])-highest)/temperature - logTotal)})
	}
	return top
}

// checkTop refuses a request for top logprobs that would not be those of the distribution that it samples from.
func (p *Policy) checkTop(sp rollout.SamplingParams) error {
	if sp.TopLogprobs > 0 && !logprobs.AreSampledFrom(p.modeFor(sp), sp) {
		return errors.New("raw top logprobs are not those that the local engine samples from: set policy.logprobs to processed")
	}
	return nil
}

// modeFor returns the kind of the logprobs of a reply. One with a sampling mask always has processed logprobs.
func (p *Policy) modeFor(sp rollout.SamplingParams) rollout.LogprobMode {
	if p.mode == rollout.LogprobsRaw && !slices.Contains(sp.Arrays, rollout.ArraySamplingMask) {
		return rollout.LogprobsRaw
	}
	return rollout.LogprobsProcessed
}
