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
	"focus/policy/internal/rounding"
	"focus/rollout"
)

func (p *probe) sendShort(ctx context.Context, req *dialect.Request) (dialect.Piece, error) {
	return p.sender.sendShort(ctx, p.r, &p.probeResult, req)
}

// greedyRequest returns a request for a greedy reply of at most n ids to the probe's prompt, so that each answer to it has
// the same ids.
func (p *probe) greedyRequest(n int, stops ...rollout.TokenID) *dialect.Request {
	sp := rollout.DefaultSampling()
	sp.Temperature = 0
	sp.Seed = 1
	sp.StopIDs = stops
	return &dialect.Request{Prompt: p.prompt, Sampling: sp, Max: min(n, p.Window-p.prompt.Len()), Echo: p.Echo}
}

// chooseRoute chooses the route on which the server samples. vLLM has two. The one with the larger replies is used
// only if they name their weights or have sampling masks, or if the model takes images.
func (p *probe) chooseRoute(ctx context.Context) (err error) {
	defer func() { p.Dialect = p.id.Dialect.Name }()
	if p.id.Dialect.Name != "vllm" {
		return p.findEcho(ctx)
	}
	if p.cfg.Dialect == "" {
		p.id.Dialect = dialect.VLLMGenerate()
		if p.findEcho(ctx) == nil && (p.Spans || p.masks || p.model.pictureMark != nil) {
			return nil
		}
	}
	p.id.Dialect = dialect.VLLM()
	p.Echo = true
	if err := p.checkShortReply(ctx); err != nil {
		return err
	}
	req := p.greedyRequest(1)
	req.Echo = false
	p.NamesIDs, err = p.replyHas(ctx, req, dialect.ErrNoIDs)
	return err
}

// findEcho checks a short reply, and finds out whether the route can send back the prompt.
func (p *probe) findEcho(ctx context.Context) (err error) {
	if err := p.checkShortReply(ctx); err != nil {
		return err
	}
	req := p.greedyRequest(1)
	req.Echo, p.NamesIDs = true, true
	p.Echo, err = p.replyHas(ctx, req, dialect.ErrNoEcho)
	return err
}

// replyHas reports whether the reply to a request has a certain field. missing is the error that a reply without the
// field causes.
func (p *probe) replyHas(ctx context.Context, req *dialect.Request, missing error) (has bool, err error) {
	err = p.sender.retryBriefly(ctx, func() error {
		_, err := p.sender.send(ctx, p.r, &p.probeResult, req, p.sender.timeLimit(req))
		has = err == nil
		if errors.Is(err, missing) {
			return nil
		}
		return err
	})
	return has, err
}

// checkShortReply asks for a short greedy reply, and notes its first id and whether it names its weights.
func (p *probe) checkShortReply(ctx context.Context) error {
	prompt, err := p.model.chat().Prepare([]rollout.Message{rollout.User("Count: 1 2 3")}, nil)
	if err != nil {
		return err
	}
	p.prompt = prompt.Tokens
	if p.prompt.Len() >= p.Window {
		return fmt.Errorf("the window of %d ids is too small, a short prompt already has %d; check --max-model-len and window", p.Window, p.prompt.Len())
	}
	part, err := p.sendShort(ctx, p.greedyRequest(4))
	if err != nil {
		return err
	}
	p.first = part.IDs[0]
	p.Spans = len(part.Spans) > 0
	if p.Spans {
		p.sampledBy = string(part.Spans[len(part.Spans)-1].Version)
	}
	return nil
}

// checkStopIDs checks that the server ends a reply at a stop id. It sends the probe's prompt again, with the first id of the
// greedy reply as the stop id.
func (p *probe) checkStopIDs(ctx context.Context) error {
	part, err := p.sendShort(ctx, p.greedyRequest(4, p.first))
	// This prompt was sent before, so some of it is probably cached. Even a server that leaves out a count of 0 then
	// reports its cached tokens.
	p.CountsCached = part.Cached >= 0
	return err
}

// weightsText is scored to notice other weights. It has what models are trained to write: an
// explanation, a calculation and code. Runs store its logprobs, so it must not change.
const weightsText = `A train leaves at 9:40 and needs 2 hours and 35 minutes. When does it arrive?

Let us think step by step. 40 + 35 = 75 minutes, which is 1 hour and 15 minutes. So the train arrives at 12:15.

def arrival(hour, minute, hours, minutes):
    total = (hour + hours) * 60 + minute + minutes
    return total // 60 % 24, total % 60

The function first adds up all minutes of the day. Then it divides them by 60 to get the hour, and the rest is the minute. If the
train arrives after midnight, the hour begins again at 0.`

// maxWeightsIDs limits the ids of weightsText for tokenizers that have an id for each byte.
const maxWeightsIDs = 512

// scoreFixedText finds out whether the server can score a prompt, and which logprobs its weights give to
// a fixed text.
func (p *probe) scoreFixedText(ctx context.Context) error {
	prompt, err := p.model.chat().Prepare([]rollout.Message{rollout.User(weightsText)}, nil)
	if err != nil || !p.id.Dialect.Scores {
		return err
	}
	p.fixedText = prompt.Tokens.Truncate(min(prompt.Tokens.Len(), p.Window-1, maxWeightsIDs))
	got, err := p.sendShort(ctx, scoreRequest(p.fixedText))
	if errors.Is(err, policy.ErrEcho) {
		return err
	}
	p.Score = err == nil
	if p.Score {
		p.Loaded.Logprobs = got.Logprobs[1:] // the first id has none
	}
	return nil
}

// chooseRouteAndMasks chooses the route for sampling, and finds out whether the server is a vLLM that returns sampling
// masks. Such a server fails on a greedy request without saying why, so after such a failure it is asked for a mask.
func (p *probe) chooseRouteAndMasks(ctx context.Context) error {
	original := p.id.Dialect
	routeErr := p.chooseRoute(ctx)
	if kind := kindOf(routeErr); original.Engine != "vLLM" || kind != policy.KindServer && kind != policy.KindRefused {
		return routeErr
	}
	try := func(d *dialect.Dialect, arrays ...string) error {
		req := p.greedyRequest(1)
		p.id.Dialect = d
		req.Sampling.Arrays = arrays
		req.Echo = false
		_, err := p.sender.send(ctx, p.r, &p.probeResult, req, p.sender.timeLimit(req))
		return err
	}
	p.masks = true
	err := try(dialect.VLLMGenerate(), rollout.ArraySamplingMask)
	if err == nil {
		p.id.Dialect = original
		p.Echo = false
		return p.chooseRoute(ctx)
	}
	if e, ok := errors.AsType[*policy.Error](err); ok && e.Status == http.StatusNotFound && try(dialect.VLLM()) == nil {
		return fmt.Errorf("%w; if it was started with --return-sampling-mask, add --enable-scale-out", describeFailure(routeErr))
	}
	return routeErr
}

// decideSeeds decides whether the requests to this server go without seeds.
func (p *probe) decideSeeds(ctx context.Context) error {
	p.omitsSeeds = p.cfg.OmitSeeds && p.variesWithoutSeed(ctx)
	return nil
}

// variesWithoutSeed reports whether the server has given different replies to the same request without a seed.
// SGLang with --enable-deterministic-inference takes the seed 42 then, so all rollouts of a group would be the
// same (SGLang 1.0.1, _seed in srt/sampling/sampling_params_pool.py).
func (p *probe) variesWithoutSeed(ctx context.Context) bool {
	if p.id.Dialect.AlwaysSeeded {
		return false
	}
	req := &dialect.Request{Prompt: rollout.NewTokens(p.model.chat().Encode("Random words:")...), Sampling: rollout.DefaultSampling(), Unseeded: true, Echo: p.Echo}
	req.Sampling.Temperature = 2
	if p.masks {
		req.Sampling.TopK = 64 // a vLLM that returns masks needs a top-k in every request
	}
	req.Max = min(8, p.Window-req.Prompt.Len())
	// Two different replies are not enough: the first has no cached prefix, so it may round in another way.
	const enough, tries = 3, 12
	var seen [][]rollout.TokenID
	for range tries {
		part, err := p.sendShort(ctx, req)
		if err != nil {
			return false // in doubt the server gets seeds, which is always safe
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

// checkOtherRanks checks that each further data-parallel rank answers, and has the same weights as rank 0. The other steps
// of the probe ask only rank 0.
func (p *probe) checkOtherRanks(ctx context.Context) error {
	errs := make([]error, p.ranks())
	var group errgroup.Group
	group.SetLimit(probesAtOnce)
	for i := 1; i < p.ranks(); i++ {
		group.Go(func() error {
			errs[i] = p.checkRank(ctx, i)
			return errs[i]
		})
	}
	err := group.Wait()
	if slices.ContainsFunc(errs, dialect.LacksRank) {
		// The server reports ranks that a request cannot name, as when a proxy joins the metrics of several servers.
		// So it counts as one server that chooses by itself, like a router.
		p.id.Ranks = 1
		p.id.Cache = 0
		p.hidesRanks = true
		return nil
	}
	return err
}

func (p *probe) checkRank(ctx context.Context, index int) error {
	req := p.greedyRequest(1)
	if p.Score {
		req = scoreRequest(p.fixedText)
	}
	req.Rank = index
	got, err := p.sendShort(ctx, req)
	if err != nil || !p.Score {
		return err
	}
	// All ranks have one label, so the rows of this one would get the version of other weights.
	if d := rounding.Distance(got.Logprobs[1:], p.Loaded.Logprobs); d > rounding.Limit {
		return fmt.Errorf("its rank %d has other weights than its rank 0: the logprobs of a fixed text differ by %.2f on average; load the checkpoint again", index, d)
	}
	return nil
}
