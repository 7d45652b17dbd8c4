package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"focus/internal/blame"
	"focus/internal/kvslot"
	"focus/internal/repetition"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
	"focus/rollout"
)

// generator turns the calls of a rollout into requests. It samples a reply in one or more parts, finds stop strings, and
// scores ids.
type generator struct {
	fleet   *fleet
	model   *localModel
	served  *servedModel
	retrier *retrier
	stats   *counters
}

// generate samples one reply. A long one, or one that a server ends early, takes several requests. While
// no server is up, it waits for as long as its job allows.
func (g *generator) generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	started := time.Now()
	if err := policy.CheckSampling(sp); err != nil {
		return rollout.Completion{}, g.fleet.refusal(err, "")
	}
	if err := g.checkSpans(prompt.Tokens); err != nil {
		return rollout.Completion{}, err
	}
	sp.StopIDs = g.model.withPictureStops(sp.StopIDs)
	o := &dialect.Request{Prompt: prompt.Tokens, Sampling: sp, Max: sp.MaxTokens}
	if window := g.served.common.Load().Window; window > 0 {
		o.Max = min(o.Max, window-o.Prompt.Len())
		if o.Max < 1 {
			return rollout.Completion{}, g.fleet.refusal(policy.ErrContextFull, fmt.Sprintf("%d ids in a window of %d", o.Prompt.Len(), window))
		}
	}
	conv := g.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	c := rollout.Completion{Exact: true}
	for left := o.Max; ; {
		o.Max = left
		// Between two parts the pool can let a conversation wait or move. The length of a part depends only on the
		// prompt, so the same seed gives the same ids under any load.
		if g.fleet.inParts.Load() {
			o.Max = min(left, pool.Part(o.Prompt.Len()))
		} else if sp.MaxRepeated > 0 && g.fleet.continues.Load() {
			// Loops are found between parts. vLLM's repetition_detection cannot do that: it counts copies and not
			// ids, so four zeros would end a request. SGLang's way forces an id that the model has not sampled.
			o.Max = min(left, max(sp.MaxRepeated, pool.Part(o.Prompt.Len())))
		}
		part, from, err := g.requestToStop(ctx, conv, o, c.Tokens)
		if len(c.Tokens) > 0 && errors.Is(err, policy.ErrContextFull) {
			// The server's window is smaller than it says. The parts so far are a reply that was cut at its end.
			break
		}
		if err != nil {
			return rollout.Completion{}, err
		}
		extend(&c, part)
		c.Server = from.conn.Name
		c.LogprobMode = g.served.modeFor(from, sp)
		left -= len(part.IDs)
		if part.Finish != rollout.FinishStop && g.model.hasStopString(c.Tokens, len(part.IDs), sp.StopStrings) {
			c.Finish = rollout.FinishStop
		}
		if c.Finish == rollout.FinishStop || left == 0 || repetition.InLast(c.Tokens, len(part.IDs), sp.MaxRepeated) {
			break
		}
		if part.Finish == rollout.FinishAbort {
			g.stats.continued.Add(1)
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

// checkSpans refuses a sequence whose ids do not fit its pictures. A server would answer most of them with 200.
func (g *generator) checkSpans(ids rollout.Tokens) error {
	reserved := g.model.pictureIDs
	switch {
	case ids.HasPictures() && g.model.pictureMark == nil:
		_, _, err := g.model.chat().PictureMark()
		return blame.Mark(blame.Job, g.fleet.refusal(err, ""))
	case ids.CutsPicture():
		return g.fleet.refusal(nil, "the prompt has only a part of a picture")
	case len(reserved) == 0:
		return nil
	}
	lowest, highest := slices.Min(reserved), slices.Max(reserved)
	spans := ids.Pictures(0)
	at := 0
	for part := range ids.Chunks() {
		for i, id := range part {
			if id < lowest || id > highest || !slices.Contains(reserved, id) {
				continue
			}
			for len(spans) > 0 && spans[0].End <= at+i {
				spans = spans[1:]
			}
			if len(spans) == 0 || spans[0].Start > at+i {
				return g.fleet.refusal(nil, fmt.Sprintf("id %d at position %d of the prompt is an image token, but there is no image", id, at+i))
			}
		}
		at += len(part)
	}
	return nil
}

type conversation = pool.Conversation[*rank]

// conversation returns that of the rollout of ctx, or a new one. The caller gives it to [kvslot.Keep].
func (g *generator) conversation(ctx context.Context) *conversation {
	held := kvslot.Take(ctx)
	if c, ok := held.(*conversation); ok && c.Of(g.fleet.pool) {
		return c
	}
	if held != nil {
		held.End()
	}
	return g.fleet.pool.BeginRow(taskAndRow(policy.OriginOf(ctx)))
}

// taskAndRow returns the name of a request's group, and the name that its task has in every epoch.
func taskAndRow(o policy.Origin) (task, row string) {
	// A teacher's request names only its group, and says nothing about the length of the task's rollouts.
	if o.Key == "" {
		return o.Session, ""
	}
	return o.Key, o.Session
}
