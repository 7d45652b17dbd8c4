package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"

	"focus/internal/client/sampler"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// samplers implements [policy.Backend.Samplers].
func (pb *prober) samplers(ctx context.Context) []sampler.Server {
	all := []sampler.Server{} // nil would stand for a policy without servers
	for _, r := range pb.fleet.all() {
		if !pb.fleet.works(r) {
			continue
		}
		p := pb.newProbe(r)
		s := sampler.Server{
			Name: r.conn.Name, Vocabulary: pb.model.idCount(), MaxRequests: pb.fleet.maxOpen, NeedsTopK: p.masks,
			OmitsSeeds: p.omitsSeeds, Trusted: pb.cfg.TrustSamples,
			Encode: pb.model.chat().Abilities().EncodePrompt, Seeded: p.sampleLike(dialect.Request{}), Score: p.positions,
		}
		if !p.Score {
			s.Score = p.positionsOneByOne
		}
		if p.omitsSeeds || p.variesWithoutSeed(ctx) {
			s.Unseeded = p.sampleLike(dialect.Request{Unseeded: true})
		}
		all = append(all, s)
	}
	return all
}

// sampleLike returns a function that samples a reply from this server as a job would. Each of its requests begins as a
// copy of form.
func (p *probe) sampleLike(form dialect.Request) sampler.Sample {
	return func(ctx context.Context, prompt rollout.Tokens, sp rollout.SamplingParams) (rollout.Completion, error) {
		req := form
		req.Prompt = prompt
		req.Sampling = sp
		req.Sampling.StopIDs = p.model.withPictureStops(nil)
		req.Echo = p.Echo && !p.NamesIDs
		req.Salt = p.served.salt(p.served.newest.Load())
		req.Max = min(sp.MaxTokens, p.Window-1-prompt.Len()) // a score needs room for one more id
		if req.Max < 1 {
			return rollout.Completion{}, policy.ErrContextFull
		}
		part, err := p.sender.send(ctx, p.r, &p.probeResult, &req, p.sender.timeLimit(&req))
		if err != nil {
			return rollout.Completion{}, err
		}
		n := len(part.IDs)
		if slices.Contains(p.model.pictureIDs, part.Matched) {
			n-- // the reply ends with an image token, which a server cannot score without an image
		}
		return rollout.Completion{Tokens: part.IDs[:n], Logprobs: part.Logprobs[:n]}, nil
	}
}

// positions returns the logprob and the rank of each id of a reply, and the most probable ids in its place. It needs
// one request.
func (p *probe) positions(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]sampler.Position, error) {
	req := scoreTopRequest(prompt, ids, sampler.Ranks)
	part, err := p.sender.send(ctx, p.r, &p.probeResult, req, p.sender.timeLimit(req))
	if err != nil {
		return nil, err
	}
	s := lastScores(part, len(ids), sampler.Ranks)
	return sampler.Positions(ids, s.Logprobs, s.TopIDs, s.TopLogprobs), nil
}

// positionsOneByOne returns the logprob and the rank of each id of a reply, on a server that cannot score a prompt. It
// needs one request for each id.
func (p *probe) positionsOneByOne(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]sampler.Position, error) {
	var all []sampler.Position
	for _, id := range ids {
		top, err := p.topAfter(ctx, prompt, 1, sampler.Ranks)
		if err != nil {
			return nil, err
		}
		if len(top) < sampler.Ranks {
			return nil, errors.New("the server returns fewer")
		}
		at := sampler.Position{Rank: sampler.Ranks, Logprob: float32(math.NaN())}
		names := slices.SortedFunc(maps.Keys(top), func(x, y string) int { return cmp.Or(cmp.Compare(top[y], top[x]), cmp.Compare(x, y)) })
		for rank, name := range names[:sampler.Ranks] {
			at.Top = append(at.Top, float32(top[name]))
			if name == strconv.Itoa(int(id)) {
				at.Rank = rank
				at.Logprob = at.Top[rank]
			}
		}
		all = append(all, at)
		prompt = prompt.Append(id)
	}
	return all, nil
}
