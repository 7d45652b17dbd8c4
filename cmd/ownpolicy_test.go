package cmd_test

import (
	"context"
	"math/rand/v2"
	"slices"

	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

type ownPolicy struct {
	*render.Chat // from render.Load(modelFolder, render.Options{})
	// next is your engine. It samples the id after ids, and returns its logprob.
	next func(ids rollout.Tokens, sp rollout.SamplingParams, r *rand.Rand) (rollout.TokenID, float32)
}

func (ownPolicy) Version() rollout.PolicyVersion { return "v1" }

func (p ownPolicy) Abilities() policy.Abilities {
	can := p.Chat.Abilities()
	can.ExactTokens = true
	can.Description.Kind, can.Description.Model = "own", "my-model"
	return can
}

func (p ownPolicy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	if err := policy.CheckSampling(sp); err != nil {
		return rollout.Completion{}, &policy.Error{Kind: policy.KindRefused, Err: err}
	}
	c := rollout.Completion{Exact: true, LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishLength, Matched: -1}
	r := rand.New(rand.NewPCG(uint64(sp.Seed), 0))
	for len(c.Tokens) < sp.MaxTokens && ctx.Err() == nil {
		id, logprob := p.next(prompt.Tokens.Append(c.Tokens...), sp, r)
		c.Tokens = append(c.Tokens, id)
		c.Logprobs = append(c.Logprobs, logprob)
		if slices.Contains(sp.StopIDs, id) {
			c.Finish, c.Matched = rollout.FinishStop, id
			break
		}
	}
	c.Versions = []rollout.VersionSpan{{Version: p.Version(), End: len(c.Tokens)}}
	return c, ctx.Err()
}
