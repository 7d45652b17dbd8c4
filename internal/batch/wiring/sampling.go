package wiring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/rollout"
)

// SetsSampling reports whether a Go program has chosen sampling parameters. If not, they have their defaults.
func SetsSampling(sp rollout.SamplingParams) bool {
	return sp.Temperature != 0 || sp.TopP != 0 || sp.TopK != 0 || sp.MinP != 0
}

// maxTopLogprobs is the size of SGLang's largest sampling mask. A token then takes 32 KiB.
const maxTopLogprobs = 4096

// CheckSampling reports the parameters that are out of range. The comparisons are negated so that they refuse NaN too.
func CheckSampling(p rollout.SamplingParams) error {
	var errs []error
	if !(p.Temperature >= 0 && p.Temperature <= 2) {
		errs = append(errs, fmt.Errorf("sampling.temperature: %v must be from 0 to 2", p.Temperature))
	}
	if p.Temperature > 0 && p.Temperature < 0.01 {
		errs = append(errs, fmt.Errorf("sampling.temperature: vLLM would use 0.01 instead of %v: use 0, or at least 0.01", p.Temperature))
	}
	if !(p.TopP > 0 && p.TopP <= 1) {
		errs = append(errs, fmt.Errorf("sampling.top_p: %v must be above 0 and at most 1", p.TopP))
	}
	if p.TopK < 0 {
		errs = append(errs, fmt.Errorf("sampling.top_k: %d is less than 0; to keep all tokens, write 0", p.TopK))
	}
	if !(p.MinP >= 0 && p.MinP <= 1) {
		errs = append(errs, fmt.Errorf("sampling.min_p: %v must be from 0 to 1", p.MinP))
	}
	if p.TopLogprobs < 0 || p.TopLogprobs > maxTopLogprobs {
		errs = append(errs, fmt.Errorf("sampling.top_logprobs: %d must be from 0 to %d", p.TopLogprobs, maxTopLogprobs))
	}
	if p.TopLogprobs > 0 && p.Temperature == 0 {
		errs = append(errs, errors.New("sampling.top_logprobs: greedy sampling draws from no distribution: remove the key, or set a temperature above 0"))
	}
	return errors.Join(errs...)
}

// Arrays returns the names of the per-token arrays that each request to the policy asks for. A job whose sampling
// leaves out no tokens has no sampling mask, even if search.proposal leaves some out, because its trainer must
// normalise over all tokens.
func Arrays(names []string, sp rollout.SamplingParams) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool {
		return name == rollout.ArraySamplingMask && (!sp.Truncates() || sp.Temperature == 0)
	})
}

// CheckArrays refuses a policy that cannot return the arrays that sp lists. Without any, a server that returns arrays
// may still refuse some sampling parameters.
func CheckArrays(ctx context.Context, can policy.Abilities, sp rollout.SamplingParams) error {
	switch {
	case slices.Contains(sp.Arrays, rollout.ArrayTopIDs) || slices.Contains(sp.Arrays, rollout.ArrayTopLogprobs):
		return errors.New("top_ids and top_logprobs need a size: leave them out here, and set sampling.top_logprobs")
	case can.CheckArrays != nil:
		return can.CheckArrays(ctx, sp)
	case len(sp.Arrays) > 0 || sp.TopLogprobs > 0:
		return fmt.Errorf("the policy %s gives none: remove the key, or use policy: {kind: server}", can.Description.Kind)
	}
	return nil
}

// CheckFoldSampling refuses a policy that cannot return the agent's top logprobs for a fold with sampling parameters of
// its own.
func CheckFoldSampling(ctx context.Context, can policy.Abilities, a agent.Config) error {
	if a.Sampling.TopLogprobs == 0 {
		return nil
	}
	for _, member := range contexts.Members(a.Context) {
		var own *rollout.SamplingParams
		switch options := contexts.AbilitiesOf(member.Manager).Options.(type) {
		case contexts.SummarizeConfig:
			own = options.Sampling
		case contexts.PrefixSummaryConfig:
			own = options.Sampling
		}
		if own == nil {
			continue
		}
		sp := Sampling(*own)
		if sp.Temperature == 0 {
			continue // a greedy fold asks for no top logprobs
		}
		sp.TopLogprobs = a.Sampling.TopLogprobs
		sp.Arrays = Arrays(a.Arrays, sp)
		if err := CheckArrays(ctx, can, sp); err != nil {
			return fmt.Errorf("sampling: the folds have these parameters of their own, and must record sampling.top_logprobs too: %w", err)
		}
	}
	return nil
}

// Sampling returns the parameters that a Go program has chosen, with their defaults. As in agent.New, a temperature of 0
// beside another parameter is greedy sampling.
func Sampling(sp rollout.SamplingParams) rollout.SamplingParams {
	if !SetsSampling(sp) {
		sp.Temperature = 1
	}
	sp.TopP = cmp.Or(sp.TopP, 1)
	return sp
}
