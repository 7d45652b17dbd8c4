package server

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/sampler"
	"focus/internal/fault/blame"
	"focus/policy/internal/dialect"
	"focus/policy/scripted"
	"focus/rollout"
)

// withLogprob returns a server whose replies to the prompt 1 2 3 begin with this logprob, if applies says so.
func withLogprob(t *testing.T, logprob float64, applies func(*asked) bool) *server {
	return newServer(t, func(a *asked) answer {
		reply := answerOK(a)
		if len(a.Prompt) == 3 && applies(a) {
			reply.logprobs()["token_logprobs"].([]any)[0] = logprob
		}
		return reply
	})
}

func anyRequest(*asked) bool { return true }

func TestTheFirstReplyOfABrokenSamplerIsRefused(t *testing.T) {
	p := probed(t, withLogprob(t, -40, anyRequest))
	_, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(8))
	require.ErrorIs(t, err, sampler.ErrImpossible)
	assert.Regexp(t, "--speculative-config.*policy.trust_samples", err.Error())
	assert.Equal(t, blame.Job, blame.Of(err), "it stops the job")

	_, err = p.Generate(t.Context(), prompt(1, 2), sampling(8))
	require.ErrorIs(t, err, sampler.ErrImpossible, "a reply that looks right has the same sampler")
}

func TestRepliesThatLookRightWaitBehindManySuspects(t *testing.T) {
	c := &replyChecker{model: scriptedModel(), served: newServedModel(Config{})}
	r := replicasAt(t, nil, "a")[0]
	synctest.Test(t, func(t *testing.T) {
		check := func() error {
			return c.checkSamples(t.Context(), r, &dialect.Request{Sampling: sampling(8)}, dialect.Piece{Logprobs: []float32{-1}})
		}
		r.undecidedReplies.Store(2)
		require.NoError(t, check())
		r.undecidedReplies.Store(3)
		time.AfterFunc(time.Minute, func() { r.samplerError.Store(impossibleSamples(r, sampler.Evidence{})) })
		require.ErrorIs(t, check(), sampler.ErrImpossible)
	})
}

func TestARareTokenOfASoundSamplerIsKept(t *testing.T) {
	sp := sampling(8)
	s := withLogprob(t, -40, func(a *asked) bool { return a.Seed == sp.Seed })
	p := probed(t, s, func(c *Config) { c.Window = 60 })
	before := len(s.requests())
	reply, err := p.Generate(t.Context(), prompt(1, 2, 3), sp)
	require.NoError(t, err)
	assert.Equal(t, []rollout.TokenID{'o', 'k', scripted.IMEnd}, reply.Tokens)
	assert.EqualValues(t, -40, reply.Logprobs[0])
	seeds := map[int64]bool{}
	for _, a := range s.requests()[before:] {
		seeds[a.Seed] = true
	}
	assert.Len(t, seeds, 1+26, "78 tokens clear the server, and each reply has three")
	assert.Equal(t, 57, s.last().MaxTokens)
}

func TestAReplyCountsIfItsServerCannotBeAskedForMore(t *testing.T) {
	s := withLogprob(t, -40, anyRequest)
	p := probed(t, s)
	suspects := &p.fleet.all()[0].undecidedReplies
	complete := s.complete
	s.complete = func(w http.ResponseWriter, a *asked) {
		if a.MaxTokens == extraTokens {
			assert.EqualValues(t, 1, suspects.Load())
			writeJSON(w, aborted(a))
			return
		}
		complete(w, a)
	}
	reply, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(8))
	assert.Zero(t, suspects.Load())
	require.NoError(t, err)
	assert.EqualValues(t, -40, reply.Logprobs[0])
}

func TestAPauseGetsNoExtraSamples(t *testing.T) {
	s := withLogprob(t, -40, anyRequest)
	p := probed(t, s)
	before := len(s.requests())
	p.pauser.pausing.Add(1)
	_, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(8))
	require.NoError(t, err)
	assert.Len(t, s.requests(), before+1)
}

func TestEvidenceSurvivesAnAbortAndAnOverload(t *testing.T) {
	s := newServer(t, answerOK)
	p := probed(t, s)
	var requests atomic.Int32
	s.complete = func(w http.ResponseWriter, a *asked) {
		reply := answerOK(a)
		switch requests.Add(1) {
		case 1:
			reply = aborted(a, 'n', 'o')
		case 2:
			assert.Len(t, a.Prompt, 5, "the reply goes on before any further one is asked for")
			writeJSON(w, reply)
			return
		case 3:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		reply.logprobs()["token_logprobs"].([]any)[0] = -40
		writeJSON(w, reply)
	}
	_, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(8))
	require.ErrorIs(t, err, sampler.ErrImpossible)
}

func TestWhatIsImpossibleDependsOnTheJob(t *testing.T) {
	for _, c := range []struct {
		name             string
		vocabulary       rollout.TokenID
		temperature      float64
		mode             rollout.LogprobMode
		trusted, refused bool
	}{
		{"temperature 1", 1000, 1, rollout.LogprobsRaw, false, true},
		{"a large vocabulary", 150_000, 1, rollout.LogprobsRaw, false, false},
		{"raw logprobs of a hot sampler", 1000, 1.5, rollout.LogprobsRaw, false, false},
		{"processed logprobs of a hot sampler", 1000, 1.5, rollout.LogprobsProcessed, false, true},
		{"forced on purpose", 1000, 1, rollout.LogprobsRaw, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := config(withLogprob(t, -17, anyRequest).URL)
			cfg.TrustSamples = c.trusted
			cfg.LogprobMode = c.mode
			p := newPolicy(t, cfg)
			p.model.vocabulary = c.vocabulary
			require.NoError(t, p.Probe(t.Context()))
			sp := sampling(8)
			sp.Temperature = c.temperature
			_, err := p.Generate(t.Context(), prompt(1, 2, 3), sp)
			assert.Equal(t, c.refused, err != nil, err)
		})
	}
}

func TestScoresMayBeAsLowAsTheyLike(t *testing.T) {
	p := probed(t, newServer(t, func(a *asked) answer {
		reply := answerOK(a)
		for i := 1; a.Echo && i < len(a.Prompt); i++ {
			reply.logprobs()["token_logprobs"].([]any)[i] = -40 - i
		}
		return reply
	}))
	_, err := p.Score(t.Context(), rollout.NewTokens(1), make([]rollout.TokenID, 30))
	require.NoError(t, err)
}

func TestSeedsAreLeftOutOnlyWhereRepliesThenDiffer(t *testing.T) {
	for _, c := range []struct {
		name string
		omit bool
		// replies is how many different ones the server has without a seed.
		replies        int32
		seeded, warned bool
	}{
		{"by default", false, 100, true, false},
		{"a random server", true, 100, false, false},
		{"a fixed seed, and other rounding without a cache", true, 2, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var sent atomic.Int32
			s := newServer(t, func(a *asked) answer {
				if a.raw["seed"] != nil {
					return answerOK(a)
				}
				return ended(a, 'a'+min(sent.Add(1), c.replies), 'k', scripted.IMEnd)
			})
			p := probed(t, s, func(cfg *Config) { cfg.OmitSeeds = c.omit })
			_, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(8))
			require.NoError(t, err)
			assert.Equal(t, c.seeded, s.last().raw["seed"] != nil)
			assert.Equal(t, c.warned, len(p.startWarnings.All()) > 0, p.startWarnings.Texts())
		})
	}
}

func TestReplyCheckerRefusesOnlyZerosFromAServerThatCannotScore(t *testing.T) {
	c := &replyChecker{model: scriptedModel(), served: newServedModel(Config{})}
	r := replicasAt(t, nil, "a")[0]
	check := func(logprobs ...float32) error {
		return c.checkReply(t.Context(), r, shortRequest(), dialect.Piece{IDs: []rollout.TokenID{'o', 'k'}, Logprobs: logprobs})
	}
	require.ErrorContains(t, check(0, 0), "all ids since the start have logprob 0")
	require.NoError(t, check(-1, -2))
	require.NoError(t, check(0, 0), "the server has given other logprobs since")
}
