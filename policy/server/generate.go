package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/host/kvslot"
	"focus/internal/turn/repetition"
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

// generate implements [Policy.Generate]. It asks for one part after another, until the reply ends or reaches a limit.
func (g *generator) generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	started := time.Now()
	if err := policy.CheckSampling(sp); err != nil {
		return rollout.Completion{}, g.fleet.refusal(err, "")
	}
	if err := g.checkPictureSpans(prompt.Tokens); err != nil {
		return rollout.Completion{}, err
	}
	sp.StopIDs = g.model.withPictureStops(sp.StopIDs)
	req := &dialect.Request{Prompt: prompt.Tokens, Sampling: sp, Max: sp.MaxTokens}
	if window := g.served.common.Load().Window; window > 0 {
		req.Max = min(req.Max, window-req.Prompt.Len())
		if req.Max < 1 {
			return rollout.Completion{}, g.fleet.refusal(policy.ErrContextFull, fmt.Sprintf("%d ids in a window of %d", req.Prompt.Len(), window))
		}
	}
	conv := g.conversation(ctx)
	defer kvslot.Keep(ctx, conv)
	c := rollout.Completion{Exact: true}
	for left := req.Max; ; {
		req.Max = left
		// Between two parts the pool can let a conversation wait or move. The length of a part depends only on the
		// prompt, so the same seed gives the same ids under any load.
		if g.fleet.inParts.Load() {
			req.Max = min(left, pool.Part(req.Prompt.Len()))
		} else if sp.MaxRepeated > 0 && g.fleet.continues.Load() {
			// A reply that repeats itself is found between two parts. vLLM's repetition_detection cannot do that: it
			// counts copies and not ids, so four zeros would end a request. SGLang's way forces an id that the model
			// has not sampled.
			req.Max = min(left, max(sp.MaxRepeated, pool.Part(req.Prompt.Len())))
		}
		if sp.OpenEnded && g.fleet.agreeOnLogprobs.Load() {
			req.Max = min(req.Max, g.openEndedPart(len(c.Tokens)))
		}
		part, from, err := g.requestToStop(ctx, conv, req, c.Tokens)
		if len(c.Tokens) > 0 && errors.Is(err, policy.ErrContextFull) {
			// The server's window is smaller than it says. The parts so far are a reply that was cut at its end.
			break
		}
		if err != nil {
			return rollout.Completion{}, err
		}
		appendPart(&c, part)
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
		req.Sampling.Seed = rollout.DeriveSeed("vllm part", strconv.FormatInt(sp.Seed, 10), strconv.Itoa(len(c.Tokens)))
		req.Prompt = req.Prompt.Append(part.IDs...)
		req.Earlier = c.Logprobs
		// The reply has the arrays of the prompt up to here, so the next part asks only for the later rows.
		for _, a := range part.Arrays {
			if a.Prompt {
				req.Sampling.ArraysFrom = a.End()
			}
		}
	}
	if c.Finish == rollout.FinishAbort {
		// A part that the server aborts is always continued, so the last part is an aborted one only if the reply has
		// reached a limit.
		c.Finish = rollout.FinishLength
	}
	c.Latency = time.Since(started)
	return c, nil
}

// openEndedPart returns the longest part of an open-ended reply that has so many ids already. Each part gets the time
// limit of a short reply. So a silent server is noticed as soon as with those, and a long reply never runs out of time.
func (g *generator) openEndedPart(sampled int) int {
	if d := dialect.Named(g.served.common.Load().Dialect); d != nil && d.Hosted {
		return max(pool.OpenEndedPart, sampled) // the prompt of each part is paid again, so the parts grow
	}
	return pool.OpenEndedPart
}

// appendPart appends a part to a reply.
func appendPart(c *rollout.Completion, part dialect.Piece) {
	at := len(c.Tokens)
	if at == 0 {
		c.Tokens = part.IDs
		c.Logprobs = part.Logprobs
		c.CachedTokens = part.Cached
	} else {
		c.Tokens = append(c.Tokens, part.IDs...)
		c.Logprobs = append(c.Logprobs, part.Logprobs...)
	}
	// Parts that the same weights have sampled form one span. A reply has a second span only if the weights changed
	// during it.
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

// checkPictureSpans refuses a sequence whose image tokens do not fit its images. A server would answer most such requests
// with status 200.
func (g *generator) checkPictureSpans(ids rollout.Tokens) error {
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

// conversation is the place of one rollout in the pool. It lets the turns of the rollout go to the rank that has their
// prefix in its cache.
type conversation = pool.Conversation[*rank]

// conversation returns the pool's conversation for the rollout that ctx belongs to, and begins one if there is none.
// The caller hands it back with [kvslot.Keep].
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
func taskAndRow(origin policy.Origin) (task, row string) {
	// A teacher's request names only its group, and says nothing about the length of the task's rollouts.
	if origin.Key == "" {
		return origin.Session, ""
	}
	return origin.Key, origin.Session
}
