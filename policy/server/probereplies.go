package server

import (
	"context"
	"errors"
	"fmt"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// ask sends a short request to one replica, outside the pool.
func (p *Policy) ask(ctx context.Context, r *replica, s *probeResult, o *dialect.Request) (part dialect.Piece, err error) {
	err = p.retryBriefly(ctx, func() (err error) {
		part, err = p.send(ctx, r, s, o, p.timeLimit(o))
		return err
	})
	return part, err
}

func (b *probe) ask(ctx context.Context, o *dialect.Request) (dialect.Piece, error) {
	return b.p.ask(ctx, b.r, &b.probeResult, o)
}

// greedy returns a request that always gives the same ids, at most n.
func (b *probe) greedy(n int, stops ...rollout.TokenID) *dialect.Request {
	sp := rollout.DefaultSampling()
	sp.Temperature = 0
	sp.Seed = 1
	sp.StopIDs = stops
	return &dialect.Request{Prompt: b.prompt, Sampling: sp, Max: min(n, b.Window-b.prompt.Len()), Echo: b.Echo}
}

// chooseRoute finds the way to sample. Of vLLM's two routes, the one with the larger replies is
// worth its cost only if they name their weights or have masks, or if the model takes pictures.
func (b *probe) chooseRoute(ctx context.Context) (err error) {
	defer func() { b.Dialect = b.id.Dialect.Name }()
	if b.id.Dialect.Name != "vllm" {
		return b.echoes(ctx)
	}
	if b.p.cfg.Dialect == "" {
		b.id.Dialect = dialect.VLLMGenerate()
		if b.echoes(ctx) == nil && (b.Spans || b.masks || b.p.pictures.mark != nil) {
			return nil
		}
	}
	b.id.Dialect = dialect.VLLM()
	b.Echo = true
	if err := b.samples(ctx); err != nil {
		return err
	}
	o := b.greedy(1)
	o.Echo = false
	b.NamesIDs, err = b.gives(ctx, o, dialect.ErrNoIDs)
	return err
}

// echoes samples on a route that may be unable to return the prompt.
func (b *probe) echoes(ctx context.Context) (err error) {
	if err := b.samples(ctx); err != nil {
		return err
	}
	o := b.greedy(1)
	o.Echo, b.NamesIDs = true, true
	b.Echo, err = b.gives(ctx, o, dialect.ErrNoEcho)
	return err
}

// gives reports whether the reply to o has the field whose absence is the error missing.
func (b *probe) gives(ctx context.Context, o *dialect.Request, missing error) (has bool, err error) {
	err = b.p.retryBriefly(ctx, func() error {
		_, err := b.p.send(ctx, b.r, &b.probeResult, o, b.p.timeLimit(o))
		has = err == nil
		if errors.Is(err, missing) {
			return nil
		}
		return err
	})
	return has, err
}

// samples checks a short reply.
func (b *probe) samples(ctx context.Context) error {
	prompt, err := b.p.Prepare([]rollout.Message{rollout.User("Count: 1 2 3")}, nil)
	if err != nil {
		return err
	}
	b.prompt = prompt.Tokens
	if b.prompt.Len() >= b.Window {
		return fmt.Errorf("the window of %d ids is too small, a short prompt already has %d; check --max-model-len and window", b.Window, b.prompt.Len())
	}
	part, err := b.ask(ctx, b.greedy(4))
	if err != nil {
		return err
	}
	b.first = part.IDs[0]
	b.Spans = len(part.Spans) > 0
	if b.Spans {
		b.sampledBy = string(part.Spans[len(part.Spans)-1].Version)
	}
	return nil
}

// stops lets the checks see a reply that must end at a stop id: its own first id.
func (b *probe) stops(ctx context.Context) error {
	part, err := b.ask(ctx, b.greedy(4, b.first))
	// This prompt was sent before, so a server that leaves out a count of 0 is likely to give one too.
	b.CountsCached = part.Cached >= 0
	return err
}

// weightsText is scored to notice other weights. It has what models are trained to write: an
// explanation, a calculation and code.
const weightsText = `A train leaves at 9:40 and needs 2 hours and 35 minutes. When does it arrive?

Let us think step by step. 40 + 35 = 75 minutes, which is 1 hour and 15 minutes. So the train arrives at 12:15.

def arrival(hour, minute, hours, minutes):
    total = (hour + hours) * 60 + minute + minutes
    return total // 60 % 24, total % 60

The function first adds up all minutes of the day. Then it divides them by 60 to get the hour, and the rest is the minute. If the
train arrives after midnight, the hour begins again at 0.`

// maxWeightsIDs limits the ids of weightsText for tokenizers that have an id for each byte.
const maxWeightsIDs = 512

// scores finds out whether the server can score a prompt, and which logprobs its weights give to
// a fixed text.
func (b *probe) scores(ctx context.Context) error {
	prompt, err := b.p.Prepare([]rollout.Message{rollout.User(weightsText)}, nil)
	if err != nil || !b.id.Dialect.Scores {
		return err
	}
	b.fixedText = prompt.Tokens.Truncate(min(prompt.Tokens.Len(), b.Window-1, maxWeightsIDs))
	got, err := b.ask(ctx, scoring(b.fixedText))
	if errors.Is(err, policy.ErrEcho) {
		return err
	}
	b.Score = err == nil
	if b.Score {
		b.Loaded.Logprobs = got.Logprobs[1:] // the first id has none
	}
	return nil
}
