package server

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"focus/rollout"
)

// measureMode finds out whether the logprobs are raw or processed. At temperature 0.5 the
// difference between two logprobs doubles if they are processed, and stays the same if they are raw.
func (p *probe) measureMode(ctx context.Context) (err error) {
	set := p.cfg.LogprobMode
	p.Mode = p.id.Dialect.Mode
	switch {
	case p.masks:
		p.Mode = rollout.LogprobsProcessed // a vLLM that returns masks starts only with processed logprobs
	case p.hosted():
		p.Mode, err = p.measureHostedMode(ctx)
	case p.Mode == "":
		p.Mode = modeOf(p.alternatives(ctx, 1), p.alternatives(ctx, 0.5))
	}
	if err != nil {
		return err
	}
	if p.Mode == "" && set == "" {
		p.Mode = p.modeByTruncation(ctx)
	}
	if p.Mode != "" && set != "" && p.Mode != set {
		return fmt.Errorf("logprob_mode is %s, but the server's logprobs are %s; set logprob_mode: %[2]s, or start vLLM with --logprobs-mode %[1]s_logprobs", set, p.Mode)
	}
	return nil
}

// modeByTruncation finds out whether logprobs are raw or processed, on a server that gives no alternatives or only
// equal ones. It samples with top-k 1: with one id to choose from, a processed logprob is 0.
func (p *probe) modeByTruncation(ctx context.Context) rollout.LogprobMode {
	if p.id.Dialect.Tempers {
		return rollout.LogprobsProcessed
	}
	req := p.greedyRequest(4)
	req.Sampling.Temperature, req.Sampling.TopK = 1, 1
	part, err := p.sendShort(ctx, req)
	if err != nil {
		return ""
	}
	if slices.Min(part.Logprobs) < 0 {
		return rollout.LogprobsRaw
	}
	req.Sampling.TopK = 0
	part, err = p.sendShort(ctx, req)
	if err != nil || slices.Min(part.Logprobs) >= 0 {
		return ""
	}
	return rollout.LogprobsProcessed
}

// modeOf tells raw logprobs from processed ones, by comparing the logprobs of the same ids at temperature 1 and 0.5.
// It returns "" if they fit neither.
func modeOf(at1, atHalf map[string]float64) rollout.LogprobMode {
	var shared []string
	for id := range at1 {
		if _, ok := atHalf[id]; ok {
			shared = append(shared, id)
		}
	}
	if len(shared) < 2 {
		return ""
	}
	by := func(a, b string) int {
		if at1[a] < at1[b] {
			return -1
		}
		return 1
	}
	low := slices.MinFunc(shared, by)
	high := slices.MaxFunc(shared, by)
	gap := at1[high] - at1[low]
	const least = 0.1 // a gap of this size is far more than the rounding error of bfloat16
	if !(gap > least) || math.IsInf(gap, 0) {
		return ""
	}
	switch ratio := (atHalf[high] - atHalf[low]) / gap; {
	case math.Abs(ratio-1) < 0.2:
		return rollout.LogprobsRaw
	case math.Abs(ratio-2) < 0.2:
		return rollout.LogprobsProcessed
	}
	return ""
}

// alternatives returns the logprobs of the five most probable ids after the probe's prompt, or nil if the server gives
// none.
func (p *probe) alternatives(ctx context.Context, temperature float64) map[string]float64 {
	top, _ := p.topAfter(ctx, p.prompt, temperature, 5) // it fails if the server's --max-logprobs is too low
	return top
}

// topAfter returns the logprobs of the k most probable ids after a prompt. The keys are the ids as decimal text.
func (p *probe) topAfter(ctx context.Context, prompt rollout.Tokens, temperature float64, k int) (top map[string]float64, err error) {
	req := p.greedyRequest(1)
	req.Prompt = prompt
	req.Sampling.Temperature = temperature
	req.Top = k
	ctx, cancel := context.WithTimeout(ctx, min(cmp.Or(p.sender.timeLimit(req), probeTimeout), probeTimeout/4))
	defer cancel()
	err = p.sender.retryBriefly(ctx, func() (err error) {
		p.sender.fillRequest(ctx, &p.probeResult, req)
		top, err = p.id.Dialect.Alternatives(ctx, p.r.conn, req)
		return err
	})
	return top, err
}
