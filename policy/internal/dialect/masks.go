package dialect

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"focus/rollout"
)

// MaskFlags are the flags with which vLLM must be started to return sampling masks.
const MaskFlags = "--return-sampling-mask --logprobs-mode processed_logprobs --enable-scale-out"

// vllmMask reads the sampling mask from a reply of vLLM: for each sampled token, the set of ids that it was drawn from.
// vLLM returns the mask only together with processed logprobs, which are normalised within each set.
func vllmMask(r *reply, o *Request, p *Piece) error {
	if r.sets == nil {
		return errors.New("the reply has no sampling mask: start vLLM with " + MaskFlags)
	}
	return addMask(r.sets, o, p)
}

// sglangMask reads the sampling mask from a reply of SGLang. It also replaces the logprobs, which SGLang computes
// before top-k and top-p, with logprobs that are normalised within each set of the mask.
func sglangMask(r *reply, o *Request, p *Piece) error {
	if r.sets != nil && o.needsMaskLogprobs() {
		return addMask(r.sets, o, p) // addSampledTop replaces the logprobs
	}
	var logprobs []float32
	if r.sets == nil || json.Unmarshal(r.setLogprobs, &logprobs) != nil {
		return errors.New("the reply has no sampling mask: use SGLang 1.0 or newer, which has return_sampling_mask")
	}
	if len(logprobs) != len(p.IDs) || slices.ContainsFunc(logprobs, func(lp float32) bool { return !known(lp) }) {
		return fmt.Errorf("the reply has %d ids, but its sampling mask has %d logprobs, or one that is unknown", len(p.IDs), len(logprobs))
	}
	p.Logprobs = logprobs
	return addMask(r.sets, o, p)
}

// addMask parses a sampling mask, which is a JSON list with one list of ids for each sampled token, and adds it to p.
func addMask(text []byte, o *Request, p *Piece) error {
	var all, ends []int32
	s := &scan{b: text}
	s.items(func() {
		from := len(all)
		all = s.ids(all)
		slices.Sort(all[from:])
		ends = append(ends, int32(len(all)))
	})
	if s.err != nil {
		return fmt.Errorf("read the sampling mask: %w", s.err)
	}
	if len(ends) != len(p.IDs) {
		return fmt.Errorf("the reply has %d ids, but a sampling mask of %d sets", len(p.IDs), len(ends))
	}
	from := int32(0)
	for i, id := range p.IDs {
		if !slices.Contains(all[from:ends[i]], id) {
			return fmt.Errorf("id %d at position %d is not in its sampling mask", id, i)
		}
		from = ends[i]
	}
	a := rollout.IntArray(rollout.ArraySamplingMask, o.Prompt.Len(), all)
	a.Ends = ends
	p.Arrays = append(p.Arrays, a)
	return nil
}

// withTopK adapts a request for a vLLM that returns sampling masks. Such a server needs a temperature and top-k in
// every request, so it gets a top-k of 1 for greedy sampling, and for the token after a scored prompt.
func withTopK(o *Request) *Request {
	if !o.NeedsTopK || o.Sampling.Temperature > 0 && !o.Score {
		return o
	}
	same := *o
	same.Sampling.Temperature, same.Sampling.TopK = 1, 1
	return &same
}
