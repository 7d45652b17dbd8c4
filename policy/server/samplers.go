package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"

	"focus/internal/sampler"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// samplers implements [policy.Abilities.Samplers].
func (pb *prober) samplers(ctx context.Context) []sampler.Server {
	var all []sampler.Server
	for _, r := range pb.fleet.all() {
		if !pb.fleet.works(r) {
			continue
		}
		b := pb.newProbe(r)
		s := sampler.Server{
			Name: r.conn.Name, Vocabulary: pb.model.idCount(), MaxRequests: pb.fleet.maxOpen, NeedsTopK: b.masks,
			OmitsSeeds: b.omitsSeeds, Trusted: pb.cfg.TrustSamples,
			Encode: pb.model.chat().Abilities().EncodePrompt, Seeded: b.sampleLike(dialect.Request{}), Score: b.positions,
		}
		if !b.Score {
			s.Score = b.positionsOneByOne
		}
		if b.omitsSeeds || b.variesWithoutSeed(ctx) {
			s.Unseeded = b.sampleLike(dialect.Request{Unseeded: true})
		}
		all = append(all, s)
	}
	return all
}

// sampleLike returns a function that fills in a copy of form, and sends it as a job would.
func (b *probe) sampleLike(form dialect.Request) sampler.Sample {
	return func(ctx context.Context, prompt rollout.Tokens, sp rollout.SamplingParams) (rollout.Completion, error) {
		o := form
		o.Prompt = prompt
		o.Sampling = sp
		o.Sampling.StopIDs = b.model.withPictureStops(nil)
		o.Echo = b.Echo && !b.NamesIDs
		o.Salt = b.served.salt(b.served.newest.Load())
		o.Max = min(sp.MaxTokens, b.Window-1-prompt.Len()) // a score needs room for one more id
		if o.Max < 1 {
			return rollout.Completion{}, policy.ErrContextFull
		}
		part, err := b.sender.send(ctx, b.r, &b.probeResult, &o, b.sender.timeLimit(&o))
		if err != nil {
			return rollout.Completion{}, err
		}
		n := len(part.IDs)
		if slices.Contains(b.model.pictureIDs, part.Matched) {
			n-- // for a score, the server would look for its picture
		}
		return rollout.Completion{Tokens: part.IDs[:n], Logprobs: part.Logprobs[:n]}, nil
	}
}

// positions scores a reply in one request.
func (b *probe) positions(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]sampler.Position, error) {
	o := scoringTop(prompt, ids, sampler.Ranks)
	part, err := b.sender.send(ctx, b.r, &b.probeResult, o, b.sender.timeLimit(o))
	if err != nil {
		return nil, err
	}
	s := lastScores(part, len(ids), sampler.Ranks)
	return sampler.Positions(ids, s.Logprobs, s.TopIDs, s.TopLogprobs), nil
}

// positionsOneByOne is for a server that cannot score a prompt. It asks for the alternatives of each next id.
func (b *probe) positionsOneByOne(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]sampler.Position, error) {
	var all []sampler.Position
	for _, id := range ids {
		top, err := b.topAfter(ctx, prompt, 1, sampler.Ranks)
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
