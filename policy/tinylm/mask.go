package tinylm

import (
	"context"
	"fmt"

	"focus/rollout"
)

// kept returns the sampling mask of the last sampled token: the ids that it was drawn from, in ascending order. The
// token must have been sampled with processed logprobs.
func (s *sampler) kept(drawn int32) []int32 {
	if s.sampling.Temperature == 0 {
		return []int32{drawn}
	}
	var ids []int32
	for id, w := range s.weight {
		if w > 0 {
			ids = append(ids, int32(id))
		}
	}
	return ids
}

func (p *Policy) checkArrays(_ context.Context, sp rollout.SamplingParams) error {
	for _, name := range sp.Arrays {
		if name != rollout.ArraySamplingMask {
			return fmt.Errorf("the local engine gives only %s, not %s", rollout.ArraySamplingMask, name)
		}
	}
	return p.checkTop(sp)
}
