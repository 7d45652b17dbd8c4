package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

func (b *probe) ask(ctx context.Context, o *dialect.Request) (dialect.Piece, error) {
	return b.sender.ask(ctx, b.r, &b.probeResult, o)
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
	if b.cfg.Dialect == "" {
		b.id.Dialect = dialect.VLLMGenerate()
		if b.echoes(ctx) == nil && (b.Spans || b.masks || b.model.pictureMark != nil) {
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
	err = b.sender.retryBriefly(ctx, func() error {
		_, err := b.sender.send(ctx, b.r, &b.probeResult, o, b.sender.timeLimit(o))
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
	prompt, err := b.model.chat().Prepare([]rollout.Message{rollout.User("Count: 1 2 3")}, nil)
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
	prompt, err := b.model.chat().Prepare([]rollout.Message{rollout.User(weightsText)}, nil)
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

// routeWithMasks chooses the route. A vLLM that returns masks fails on a greedy request without saying
// why, so after such a failure it is asked for a mask.
func (b *probe) routeWithMasks(ctx context.Context) error {
	original := b.id.Dialect
	routeErr := b.chooseRoute(ctx)
	if kind := kindOf(routeErr); original.Engine != "vLLM" || kind != policy.KindServer && kind != policy.KindRefused {
		return routeErr
	}
	try := func(d *dialect.Dialect, arrays ...string) error {
		o := b.greedy(1)
		b.id.Dialect = d
		o.Sampling.Arrays = arrays
		o.Echo = false
		_, err := b.sender.send(ctx, b.r, &b.probeResult, o, b.sender.timeLimit(o))
		return err
	}
	b.masks = true
	err := try(dialect.VLLMGenerate(), rollout.ArraySamplingMask)
	if err == nil {
		b.id.Dialect = original
		b.Echo = false
		return b.chooseRoute(ctx)
	}
	if e, ok := errors.AsType[*policy.Error](err); ok && e.Status == http.StatusNotFound && try(dialect.VLLM()) == nil {
		return fmt.Errorf("%w; if it was started with --return-sampling-mask, add --enable-scale-out", explain(routeErr))
	}
	return routeErr
}

// seeds decides whether the requests to this server go without seeds.
func (b *probe) seeds(ctx context.Context) error {
	b.omitsSeeds = b.cfg.OmitSeeds && b.variesWithoutSeed(ctx)
	return nil
}

// variesWithoutSeed reports whether the server has given different replies to the same request without a seed.
// SGLang with --enable-deterministic-inference takes the seed 42 then, so all rollouts of a group would be the
// same (SGLang 1.0.1, _seed in srt/sampling/sampling_params_pool.py).
func (b *probe) variesWithoutSeed(ctx context.Context) bool {
	if b.id.Dialect.AlwaysSeeded {
		return false
	}
	o := &dialect.Request{Prompt: rollout.NewTokens(b.model.chat().Encode("Random words:")...), Sampling: rollout.DefaultSampling(), Unseeded: true, Echo: b.Echo}
	o.Sampling.Temperature = 2
	if b.masks {
		o.Sampling.TopK = 64 // such a vLLM needs one
	}
	o.Max = min(8, b.Window-o.Prompt.Len())
	// Two different replies are not enough: the first has no cached prefix, so it may round in another way.
	const enough, tries = 3, 12
	var seen [][]rollout.TokenID
	for range tries {
		part, err := b.ask(ctx, o)
		if err != nil {
			return false // seeds are always right
		}
		if !slices.ContainsFunc(seen, func(ids []rollout.TokenID) bool { return slices.Equal(ids, part.IDs) }) {
			seen = append(seen, part.IDs)
		}
		if len(seen) == enough {
			return true
		}
	}
	return false
}

// probesAtOnce limits the connections for the probe of one server's ranks.
const probesAtOnce = 16

// otherRanks makes sure that each rank answers, and has the weights of the first. The other steps of the
// probe ask only that one.
func (b *probe) otherRanks(ctx context.Context) error {
	errs := make([]error, b.ranks())
	var group errgroup.Group
	group.SetLimit(probesAtOnce)
	for i := 1; i < b.ranks(); i++ {
		group.Go(func() error {
			errs[i] = b.checkRank(ctx, i)
			return errs[i]
		})
	}
	err := group.Wait()
	if slices.ContainsFunc(errs, dialect.LacksRank) {
		// It reports ranks that a request cannot name, as when a proxy joins the metrics of several servers.
		// So it counts as one server that chooses by itself, like a router.
		b.id.Ranks = 1
		b.id.Cache = 0
		b.hidesRanks = true
		return nil
	}
	return err
}

func (b *probe) checkRank(ctx context.Context, index int) error {
	o := b.greedy(1)
	if b.Score {
		o = scoring(b.fixedText)
	}
	o.Rank = index
	got, err := b.ask(ctx, o)
	if err != nil || !b.Score {
		return err
	}
	// All ranks have one label, so the rows of this one would get the version of other weights.
	if d := distance(got.Logprobs[1:], b.Loaded.Logprobs); d > maxRoundingDistance {
		return fmt.Errorf("its rank %d has other weights than its rank 0: the logprobs of a fixed text differ by %.2f on average; load the checkpoint again", index, d)
	}
	return nil
}
