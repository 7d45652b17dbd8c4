package sampler

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"focus/rollout"
)

// Ranks is how many of the most likely ids are compared at each position. It is the default of vLLM's --max-logprobs.
const Ranks = 20

// Server is one server of a policy. Its requests pass no queue, are not repeated, and have no [Evidence].
type Server struct {
	// Name is its address, without a password.
	Name string
	// Vocabulary is the number of the model's ids, and MaxRequests limits the open requests. Each may be 0.
	Vocabulary, MaxRequests int
	// NeedsTopK says that it refuses a request without top-k.
	NeedsTopK bool
	// OmitsSeeds and Trusted are the job's omit_seeds and trust_samples.
	OmitsSeeds, Trusted bool
	// Encode returns the ids of a prompt without a chat template.
	Encode func(text string) ([]rollout.TokenID, error)
	// Seeded sends the seed of the request, and Unseeded does not. Unseeded is nil if the server needs seeds.
	Seeded, Unseeded Sample
	// Score returns what the model says about each of ids, at temperature 1 and without truncation.
	Score func(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]Position, error)
}

// Sample returns the Tokens and Logprobs of one reply.
type Sample func(context.Context, rollout.Tokens, rollout.SamplingParams) (rollout.Completion, error)

// Position is one token of a reply, among those that the model could have chosen.
type Position struct {
	// Top has the logprobs of the most likely ids, best first.
	Top []float32
	// Rank is the token's index in Top. It is len(Top) for any other token.
	Rank int
	// Logprob is the logprob of the token, or NaN if the server tells only Top.
	Logprob float32
}

// Positions arranges the scores of ids. topIDs and topLogprobs have [Ranks] entries for each id, best first.
func Positions(ids []rollout.TokenID, logprobs []float32, topIDs []rollout.TokenID, topLogprobs []float32) []Position {
	all := make([]Position, len(ids))
	for i, id := range ids {
		rank := slices.Index(topIDs[i*Ranks:][:Ranks], id)
		if rank < 0 {
			rank = Ranks
		}
		all[i] = Position{Top: topLogprobs[i*Ranks:][:Ranks], Rank: rank, Logprob: logprobs[i]}
	}
	return all
}

// texts leave a model many choices. In the random sequences, each short run of symbols has come before, so a
// server that drafts from n-grams always has a draft.
var texts = [...]string{
	"Unrelated random words: lantern, quickly, otter, seven,",
	"Coin flips: H T T H H H T H T T T T H H T T H T H H H H T T T H T H T T H H T H",
	"Names drawn by lot: Oduya, Brandt, Ximena, Takeshi,",
	"Dice: 3 1 2 2 3 3 1 1 3 2 1 2 3 1 3 3 2 2 1 1 2 1 3",
}

// replyTokens is the length of each reply. Long replies drift into loops, where the model is certain.
const replyTokens = 32

// reply is the answer to one request of a batch.
type reply struct {
	rollout.Completion
	prompt rollout.Tokens
	err    error
}

// prompts returns the ids of texts.
func (s Server) prompts() ([]rollout.Tokens, error) {
	var all []rollout.Tokens
	for _, text := range texts {
		ids, err := s.Encode(text)
		if err != nil {
			return nil, err
		}
		all = append(all, rollout.NewTokens(ids...))
	}
	return all, nil
}

// batchSize lowers size to what the server may get.
func (s Server) batchSize(size int) int {
	if s.MaxRequests > 0 {
		return min(size, s.MaxRequests)
	}
	return size
}

// batches sends batches of requests, which take the prompts in turn and never repeat a seed.
type batches struct {
	prompts  []rollout.Tokens
	sampling rollout.SamplingParams
	// count is the number of batches so far, and sent is the number of their requests.
	count, sent int
}

// next sends size requests at once.
func (b *batches) next(ctx context.Context, sample Sample, size int) []reply {
	replies := make([]reply, size)
	var group sync.WaitGroup
	for i := range replies {
		r := &replies[i]
		r.prompt = b.prompts[(b.count/2+i)%len(b.prompts)] // also small batches reach each text, though each other one repeats
		sp := b.sampling
		sp.MaxTokens = replyTokens
		sp.Seed = rollout.DeriveSeed("sampler", strconv.Itoa(b.sent))
		b.sent++
		group.Go(func() { r.Completion, r.err = sample(ctx, r.prompt, sp) })
	}
	group.Wait()
	b.count++
	return replies
}
