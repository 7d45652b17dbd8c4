package sampler_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/sampler"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

type params = rollout.SamplingParams

func at(temperature float64) params { return params{Temperature: temperature, TopP: 1} }

func TestSoundServersRaiseNoAlarm(t *testing.T) {
	slowtest.Mark(t)
	servers, untested := slowtest.Sample[uint64](150, 1000), uint64(0)
	for seed := range servers {
		s := simulated{seed: seed, noise: 0.05 * float64(seed%3)}
		r := sampler.Examine(t.Context(), s.server(), anySampling(seed))
		require.Empty(t, r.Fault, "seed %d at %s", seed, r.Sampling)
		if r.Untested != "" {
			untested++
		}
	}
	assert.Less(t, untested, servers/10, "only strong truncation leaves too few choices")
}

func TestWrongSamplersAreNamed(t *testing.T) {
	slowtest.Mark(t)
	temperature := func(to float64) func(*params, int) { return func(sp *params, _ int) { sp.Temperature = to } }
	topK := func(k int) func(*params, int) { return func(sp *params, _ int) { sp.TopK = k } }
	where := func(applies func(place int) bool, bend func(*params, int)) func(*params, int) {
		return func(sp *params, place int) {
			if applies(place) {
				bend(sp, place)
			}
		}
	}
	for _, c := range []struct {
		name        string
		asked       params
		bend        func(*params, int)
		fault, cure string
	}{
		{"greedy", at(1), topK(1), "^it samples greedily", "proxy"},
		{"greedy under top-p", params{Temperature: 0.7, TopP: 0.9}, topK(1), "^it samples greedily", "proxy"},
		{"greedy behind the first token", at(1), where(func(place int) bool { return place > 0 }, topK(1)), "verifies drafts greedily", "--speculative-config"},
		{"greedy at each other token", at(1), where(func(place int) bool { return place%2 == 1 }, topK(1)), `as at temperature 0\.[5-7]`, "--speculative-config"},
		{"too cold", at(1), temperature(0.7), `as at temperature 0\.(6[5-9]|7[0-5]) when it is asked for 1$`, "proxy"},
		{"too hot", at(1), temperature(1.3), `as at temperature 1\.[23]`, "proxy"},
		{"ignores the temperature", at(1.5), temperature(1), `as at temperature (0\.9|1\.0). when it is asked for 1.5`, "proxy"},
		{"ignores it under top-p", params{Temperature: 0.6, TopP: 0.95}, temperature(1), `as at temperature (0\.9|1\.[01])|unlikely tokens too often`, "proxy"},
		{"top-k 5", at(1), topK(5), "hidden top-k of about [5-7]:", "proxy"},
		{"top-k 20", at(1), topK(20), "hidden top-k", "proxy"},
		{"garbage", at(1), where(func(place int) bool { return place%4 == 1 }, temperature(1e6)), "impossible tokens", "--speculative-config"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(5) {
				s := simulated{seed: seed, noise: 0.03, bend: c.bend}
				r := sampler.Examine(t.Context(), s.server(), c.asked)
				assert.Regexp(t, c.fault, r.Fault, "seed %d", seed)
				assert.Contains(t, r.Cure, c.cure)
			}
		})
	}
}

// changed returns a sound server whose replies pass through change.
func changed(s *simulated, change func(*rollout.Completion, params) error) sampler.Server {
	server := s.server()
	server.Seeded = func(ctx context.Context, prompt rollout.Tokens, sp params) (rollout.Completion, error) {
		reply, _ := s.sample(ctx, prompt, sp)
		err := change(&reply, sp)
		return reply, err
	}
	return server
}

// sameEverywhere returns a model with one likely id, 19 others with the logit second, and a tail.
func sameEverywhere(second, tail float64) *model {
	logits := slices.Concat([]float64{0}, slices.Repeat([]float64{second}, 19), slices.Repeat([]float64{tail}, vocabulary-20))
	m := new(model)
	for c := range m {
		m[c] = logSoftmax(logits, 1)
	}
	return m
}

func TestTooManyTokensOfTheTailAreNamed(t *testing.T) {
	s := changed(&simulated{model: sameEverywhere(-3, -9)}, func(c *rollout.Completion, _ params) error {
		c.Tokens[3], c.Tokens[9] = 100, 101
		return nil
	})
	assert.Regexp(t, `too often: 2[0-4]\d tokens were not among the 20 most likely, where the probabilities give 4\d`, sampler.Examine(t.Context(), s, at(1)).Fault)
}

func TestATopKBeyondTheComparedRanksIsNamed(t *testing.T) {
	for _, temperature := range []float64{1, 1.5} {
		s := simulated{model: sameEverywhere(-6, -7), bend: func(sp *params, _ int) { sp.TopK = 50 }}
		assert.Regexp(t, `hidden top-k or top-p: \d+ tokens were not among the 20`, sampler.Examine(t.Context(), s.server(), at(temperature)).Fault)
	}
}

// As on vLLM 0.32.0 on a CPU, only tokens with a draft from an n-gram are wrong. The model copies what it can.
func TestWrongDraftsFromNgramsAreProvoked(t *testing.T) {
	flat, certain := &simulated{model: sameEverywhere(-1, -2)}, &simulated{model: sameEverywhere(-9, -11)}
	// modelAfter returns the model for the next token, and the id that takes the place of its most likely one.
	modelAfter := func(text []rollout.TokenID) (*simulated, rollout.TokenID) {
		for end := len(text) - 1; end >= 5 && text[len(text)-1] != 0; end-- {
			if slices.Equal(text[end-5:end], text[len(text)-5:]) {
				return certain, text[end]
			}
		}
		return flat, 0
	}
	s := flat.server()
	s.Seeded = func(_ context.Context, prompt rollout.Tokens, sp params) (reply rollout.Completion, _ error) {
		random := rand.New(rand.NewPCG(1, uint64(sp.Seed)))
		for place := range sp.MaxTokens {
			m, best := modelAfter(prompt.Append(reply.Tokens...).Slice())
			rank := pick(random, m.table(0, sp).weights)
			if m == certain && place > 0 {
				rank = random.IntN(vocabulary)
			}
			reply.Tokens = append(reply.Tokens, (best+rollout.TokenID(rank))%vocabulary)
			reply.Logprobs = append(reply.Logprobs, float32(m.model[0][rank]))
		}
		return reply, nil
	}
	s.Score = func(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) (all []sampler.Position, _ error) {
		for i, id := range ids {
			m, best := modelAfter(prompt.Append(ids[:i]...).Slice())
			one, _ := m.score(ctx, prompt, []rollout.TokenID{(id - best + vocabulary) % vocabulary})
			all = append(all, one...)
		}
		return all, nil
	}
	r := sampler.Examine(t.Context(), s, at(1))
	assert.Contains(t, r.Fault, "where the text repeats itself")
	assert.Contains(t, r.Cure, "--speculative-config")
}

func TestAServerThatDiesHasFailed(t *testing.T) {
	s := changed(new(simulated), func(*rollout.Completion, params) error { return blame.Mark(blame.Gone, errors.New("refused")) })
	assert.Contains(t, sampler.Examine(t.Context(), s, at(1)).Fault, "gone down")
}

// The server tells only the sum of the tail. A temperature changes the sum of many unlikely ids more than that of a few.
func TestALongTailIsNoFaultAtAnyTemperature(t *testing.T) {
	for _, temperature := range []float64{0.5, 1.5} {
		s := simulated{model: sameEverywhere(-1, -4)}
		r := sampler.Examine(t.Context(), s.server(), at(temperature))
		assert.Empty(t, r.Fault+r.Untested)
	}
}

func TestSharesOfTheMostLikelyToken(t *testing.T) {
	s := simulated{model: sameEverywhere(-3, -30), bend: func(sp *params, _ int) { sp.TopK = 1 }}
	r := sampler.Examine(t.Context(), s.server(), at(1))
	assert.Equal(t, 3072, r.Tokens)
	assert.InDelta(t, 1, r.Drawn, 1e-9)
	assert.InDelta(t, 0.5139, r.Expected, 1e-4) // 1 / (1 + 19/e³)
}

// A server that passes must not be a greedy one, however certain its model is.
func TestAGreedyServerNeverPasses(t *testing.T) {
	slowtest.Mark(t)
	for second := -9.0; second < -5; second += 0.25 {
		s := simulated{model: sameEverywhere(second, -30), bend: func(sp *params, _ int) { sp.TopK = 1 }}
		r := sampler.Examine(t.Context(), s.server(), at(1))
		assert.Regexp(t, "greedily|too few real choices", r.Fault+r.Untested, second)
	}
}

func TestNoiseIsTheDifferenceToTheScores(t *testing.T) {
	off := func(by float32) sampler.Server {
		return changed(new(simulated), func(c *rollout.Completion, _ params) error {
			for i := range 8 {
				c.Logprobs[i] += by
			}
			return nil
		})
	}
	r := sampler.Examine(t.Context(), off(0.4), at(1))
	assert.InDelta(t, 0.1, r.Noise.Mean, 1e-4)
	assert.InDelta(t, 0.4, r.Noise.Max, 1e-4)
	assert.Empty(t, r.Fault+r.Untested)
	assert.Contains(t, sampler.Examine(t.Context(), off(4), at(1)).Fault, "differ from its own scores by 1.00")
	for _, sp := range []params{at(0.7), {Temperature: 1, TopP: 0.9}} {
		assert.Nil(t, sampler.Examine(t.Context(), off(4), sp).Noise, "processed logprobs would differ there")
	}
}

func TestManyFailedRequestsGiveNoVerdict(t *testing.T) {
	for every, want := range map[int32]string{8: "", 2: "8 of 16 requests failed; the last: not UTF-8"} {
		var sent atomic.Int32
		s := changed(new(simulated), func(*rollout.Completion, params) error {
			if sent.Add(1)%every == 0 {
				return errors.New("not UTF-8")
			}
			return nil
		})
		r := sampler.Examine(t.Context(), s, at(1))
		assert.Equal(t, want, r.Untested)
		assert.Empty(t, r.Fault)
	}
}

func TestExaminationKeepsToItsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := changed(new(simulated), func(_ *rollout.Completion, sp params) error {
			assert.Positive(t, sp.TopK)
			time.Sleep(21 * time.Second)
			return nil
		})
		s.Unseeded, s.Seeded = s.Seeded, nil
		s.OmitsSeeds = true
		s.NeedsTopK = true
		s.MaxRequests = 2
		assert.Contains(t, sampler.Examine(t.Context(), s, at(1)).Untested, "only 192 tokens", "three batches of 2 × 32 begin within a minute")
		_, err := sampler.MeasureSpeed(t.Context(), s, params{Temperature: 1, TopP: 1, TopK: 5})
		assert.EqualError(t, err, "2 short replies took 21s")
	})
}

func TestSeedsAreCalledSlowOnlyWhereTheyAre(t *testing.T) {
	for _, c := range []struct {
		slots int
		// seeded has the milliseconds of each seeded batch. Without seeds, a batch that fits takes 500.
		seeded []int
		want   sampler.Speed
	}{
		{256, []int{9000, 1000, 1000, 1000}, sampler.Speed{Batch: 256, Seeded: 8192, Unseeded: 16384, SeedsAreSlow: true}},
		{64, []int{9000, 512, 512, 512}, sampler.Speed{Batch: 64, Seeded: 4000, Unseeded: 4096}},
		{16, []int{500, 2000, 400, 1000}, sampler.Speed{Batch: 16, Seeded: 512, Unseeded: 1024}},
	} {
		t.Run(fmt.Sprint(c.slots), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				slots := make(chan struct{}, c.slots)
				taking := func(milliseconds func() int) sampler.Sample {
					return func(_ context.Context, _ rollout.Tokens, sp params) (rollout.Completion, error) {
						slots <- struct{}{}
						time.Sleep(time.Duration(milliseconds()) * time.Millisecond)
						<-slots
						return rollout.Completion{Tokens: make([]rollout.TokenID, sp.MaxTokens)}, nil
					}
				}
				var sent atomic.Int32
				s := new(simulated).server()
				s.Seeded = taking(func() int { return c.seeded[int(sent.Add(1)-1)/c.slots] })
				s.Unseeded = taking(func() int { return 500 })
				got, err := sampler.MeasureSpeed(t.Context(), s, at(1))
				require.NoError(t, err)
				assert.Equal(t, c.want, got)
			})
		})
	}
}
