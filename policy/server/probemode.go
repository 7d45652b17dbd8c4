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
func (b *probe) measureMode(ctx context.Context) error {
	set := b.cfg.LogprobMode
	b.Mode = b.id.Dialect.Mode
	if b.masks {
		b.Mode = rollout.LogprobsProcessed // or it would not have started
	} else if b.Mode == "" {
		b.Mode = modeOf(b.alternatives(ctx, 1), b.alternatives(ctx, 0.5))
	}
	if b.Mode == "" && set == "" {
		b.Mode = b.modeByTruncation(ctx)
	}
	if b.Mode != "" && set != "" && b.Mode != set {
		return fmt.Errorf("logprob_mode is %s, but the server's logprobs are %s; set logprob_mode: %[2]s, or start vLLM with --logprobs-mode %[1]s_logprobs", set, b.Mode)
	}
	return nil
}

// modeByTruncation is for servers that give no alternatives, or only equal ones. With one id to
// choose from, a processed logprob is 0.
func (b *probe) modeByTruncation(ctx context.Context) rollout.LogprobMode {
	if b.id.Dialect.Tempers {
		return rollout.LogprobsProcessed
	}
	o := b.greedy(4)
	o.Sampling.Temperature, o.Sampling.TopK = 1, 1
	part, err := b.ask(ctx, o)
	if err != nil {
		return ""
	}
	if slices.Min(part.Logprobs) < 0 {
		return rollout.LogprobsRaw
	}
	o.Sampling.TopK = 0
	part, err = b.ask(ctx, o)
	if err != nil || slices.Min(part.Logprobs) >= 0 {
		return ""
	}
	return rollout.LogprobsProcessed
}

// modeOf compares the logprobs of the same ids at temperature 1 and 0.5.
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
	const least = 0.1 // far more than the rounding error of bfloat16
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

// alternatives returns the logprobs of the most probable first ids, or nil.
func (b *probe) alternatives(ctx context.Context, temperature float64) map[string]float64 {
	top, _ := b.topAfter(ctx, b.prompt, temperature, 5) // it fails if the server's --max-logprobs is too low
	return top
}

// topAfter returns the logprobs of the k most probable ids after a prompt, by their numbers.
func (b *probe) topAfter(ctx context.Context, prompt rollout.Tokens, temperature float64, k int) (top map[string]float64, err error) {
	o := b.greedy(1)
	o.Prompt = prompt
	o.Sampling.Temperature = temperature
	o.Top = k
	ctx, cancel := context.WithTimeout(ctx, min(cmp.Or(b.sender.timeLimit(o), probeTimeout), probeTimeout/4))
	defer cancel()
	err = b.sender.retryBriefly(ctx, func() (err error) {
		b.sender.fillRequest(ctx, &b.probeResult, o)
		top, err = b.id.Dialect.Alternatives(ctx, b.r.conn, o)
		return err
	})
	return top, err
}
