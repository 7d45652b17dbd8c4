package server

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"focus/internal/kvslot"
	"focus/internal/repetition"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
	"focus/rollout"
)

// Generate samples one reply. A long one, or one that a server ends early, takes several requests. While
// no server is up, it waits for as long as its job allows.
func (p *Policy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	started := time.Now()
	if err := policy.CheckSampling(sp); err != nil {
		return rollout.Completion{}, p.refusal(err, "")
	}
	if err := p.checkSpans(prompt.Tokens); err != nil {
		return rollout.Completion{}, err
	}
	sp.StopIDs = p.withPictureStops(sp.StopIDs)
	o := &dialect.Request{Prompt: prompt.Tokens, Sampling: sp, Max: sp.MaxTokens}
	if window := p.server.Load().Window; window > 0 {
		o.Max = min(o.Max, window-o.Prompt.Len())
		if o.Max < 1 {
			return rollout.Completion{}, p.refusal(policy.ErrContextFull, fmt.Sprintf("%d ids in a window of %d", o.Prompt.Len(), window))
		}
	}
	conv := p.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	c := rollout.Completion{Exact: true}
	for left := o.Max; ; {
		o.Max = left
		// Between two parts the pool can let a conversation wait or move. The length of a part depends only on the
		// prompt, so the same seed gives the same ids under any load.
		if p.inParts.Load() {
			o.Max = min(left, pool.Part(o.Prompt.Len()))
		} else if sp.MaxRepeated > 0 && p.continues.Load() {
			// Loops are found between parts. vLLM's repetition_detection cannot do that: it counts copies and not
			// ids, so four zeros would end a request. SGLang's way forces an id that the model has not sampled.
			o.Max = min(left, max(sp.MaxRepeated, pool.Part(o.Prompt.Len())))
		}
		part, from, err := p.requestToStop(ctx, conv, o, c.Tokens)
		if len(c.Tokens) > 0 && errors.Is(err, policy.ErrContextFull) {
			// The server's window is smaller than it says. The parts so far are a reply that was cut at its end.
			break
		}
		if err != nil {
			return rollout.Completion{}, err
		}
		extend(&c, part)
		c.Server = from.conn.Name
		c.LogprobMode = p.modeFor(from, sp)
		left -= len(part.IDs)
		if part.Finish != rollout.FinishStop && p.hasStopString(c.Tokens, len(part.IDs), sp.StopStrings) {
			c.Finish = rollout.FinishStop
		}
		if c.Finish == rollout.FinishStop || left == 0 || repetition.InLast(c.Tokens, len(part.IDs), sp.MaxRepeated) {
			break
		}
		if part.Finish == rollout.FinishAbort {
			p.stats.continued.Add(1)
		}
		// The same seed would draw the same random numbers as the first part.
		o.Sampling.Seed = rollout.DeriveSeed("vllm part", strconv.FormatInt(sp.Seed, 10), strconv.Itoa(len(c.Tokens)))
		o.Prompt = o.Prompt.Append(part.IDs...)
		o.Earlier = c.Logprobs
		// The next part needs only the rows after those that the reply has.
		for _, a := range part.Arrays {
			if a.Prompt {
				o.Sampling.ArraysFrom = a.End()
			}
		}
	}
	if c.Finish == rollout.FinishAbort {
		// Each abort is continued, unless the reply has reached a limit.
		c.Finish = rollout.FinishLength
	}
	c.Latency = time.Since(started)
	return c, nil
}

// refusal returns the error for a request that is not sent.
func (p *Policy) refusal(err error, detail string) error {
	return &policy.Error{Kind: policy.KindRefused, Server: p.all()[0].conn.Name, Detail: detail, Err: err}
}

// extend appends a part to a reply.
func extend(c *rollout.Completion, part dialect.Piece) {
	at := len(c.Tokens)
	if at == 0 {
		c.Tokens = part.IDs
		c.Logprobs = part.Logprobs
		c.CachedTokens = part.Cached
	} else {
		c.Tokens = append(c.Tokens, part.IDs...)
		c.Logprobs = append(c.Logprobs, part.Logprobs...)
	}
	// Parts of the same weights are one span. A reply has a second one only if the weights changed during it.
	for _, s := range part.Spans {
		if n := len(c.Versions); n > 0 && c.Versions[n-1].Version == s.Version {
			c.Versions[n-1].End = at + s.End
		} else if s.End > s.Start {
			c.Versions = append(c.Versions, rollout.VersionSpan{Version: s.Version, Start: at + s.Start, End: at + s.End})
		}
	}
	c.Finish = part.Finish
	c.Matched = part.Matched
	c.Arrays = append(c.Arrays, part.Arrays...)
}

// Score returns the logprob of each of ids, given prefix and the ids before it,
// with the present weights at temperature 1 and without truncation. The server
// computes the whole sequence again, without its prefix cache.
func (p *Policy) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	sequence := prefix.Append(ids...)
	if err := p.checkSpans(sequence); err != nil {
		return nil, err
	}
	// The server also samples one id after the prompt, which must fit too.
	if window := p.server.Load().Window; window > 0 && sequence.Len() >= window {
		return nil, p.refusal(policy.ErrContextFull, fmt.Sprintf("score %d ids in a window of %d", sequence.Len(), window))
	}
	conv := p.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	part, _, err := p.request(ctx, conv, scoring(sequence))
	if err != nil {
		return nil, err
	}
	return part.Logprobs[prefix.Len():], nil
}

// scoring returns the request for the logprob of each id given those before it; NaN for the first.
func scoring(ids rollout.Tokens) *dialect.Request {
	return &dialect.Request{Prompt: ids, Sampling: rollout.DefaultSampling(), Score: true}
}
