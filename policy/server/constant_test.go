package server

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// replyOf answers with n ids, the terminator included.
func replyOf(a *asked, n int) answer {
	ids := make([]rollout.TokenID, n)
	for i := range ids {
		ids[i] = rollout.TokenID('a' + i%26)
	}
	ids[n-1] = scripted.IMEnd
	return ended(a, ids...)
}

// setLogprobs sets all logprobs of an answer from a position on to the same
// value.
func setLogprobs(out answer, from int, value float64) answer {
	logprobs := out.logprobs()["token_logprobs"].([]any)
	for i := from; i < len(logprobs); i++ {
		if logprobs[i] != nil {
			logprobs[i] = value
		}
	}
	return out
}

// Each server behaves correctly during the probe. After it, all ids of a reply
// have the same logprob.
func TestRepliesWithEqualLogprobs(t *testing.T) {
	const prompted = 3
	for name, c := range map[string]struct {
		ids   int
		value float64
		// score changes the answer to a request for scores.
		score    func(answer) answer
		mode     rollout.LogprobMode
		sampling func(*rollout.SamplingParams)
		want     string // empty: the reply is accepted
		asked    int64  // requests for scores
	}{
		"zeros":                      {ids: 20, want: "all 20 ids of the reply have logprob 0, but the server scores id 97 at position 0 with", asked: 1},
		"zeros in a short reply":     {ids: 2, want: "all 2 ids of the reply have logprob 0", asked: 1},
		"another value":              {ids: 20, value: -0.7, want: "all 20 ids of the reply have logprob -0.7", asked: 1},
		"another value, few ids":     {ids: 4, value: -0.7},
		"zeros for the prompt too":   {ids: 20, score: func(a answer) answer { return setLogprobs(a, 0, 0) }, want: "all ids of the prompt have logprob 0", asked: 1},
		"no scores after the probe":  {ids: 20, score: func(a answer) answer { a.choice()["logprobs"] = nil; return a }, want: "the server cannot score", asked: 1},
		"a policy that is certain":   {ids: 20, score: func(a answer) answer { return setLogprobs(a, prompted, 0) }, asked: 1},
		"nearly certain":             {ids: 20, value: -1e-7, score: func(a answer) answer { return setLogprobs(a, prompted, -3e-6) }, asked: 1},
		"greedy, processed":          {ids: 20, mode: rollout.LogprobsProcessed, sampling: func(sp *rollout.SamplingParams) { sp.Temperature = 0 }},
		"greedy, raw":                {ids: 20, sampling: func(sp *rollout.SamplingParams) { sp.Temperature = 0 }, want: "have logprob 0", asked: 1},
		"temperature 0.3, processed": {ids: 20, mode: rollout.LogprobsProcessed, sampling: func(sp *rollout.SamplingParams) { sp.Temperature = 0.3 }, asked: 1},
		"up to the end of a window":  {ids: 197, want: "all 197 ids", asked: 1},
		"certain, to the window end": {ids: 197, score: func(a answer) answer { return setLogprobs(a, prompted, 0) }, asked: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var broken atomic.Bool
			var scores atomic.Int64
			s := newServer(t, func(a *asked) answer {
				switch {
				case !broken.Load():
					return answerOK(a)
				case !a.Echo:
					return setLogprobs(replyOf(a, c.ids), 0, c.value)
				}
				scores.Add(1)
				if c.score == nil {
					return vllmAnswer(a, 'x')
				}
				return c.score(vllmAnswer(a, 'x'))
			})
			p := probed(t, s, func(cfg *Config) {
				cfg.Retries = 0
				if c.mode != "" {
					cfg.LogprobMode = c.mode
				}
			})
			broken.Store(true)
			sp := sampling(197)
			if c.sampling != nil {
				c.sampling(&sp)
			}
			got, err := p.Generate(t.Context(), prompt(1, 2, prompted), sp)
			require.Equal(t, c.asked, scores.Load())
			require.Equal(t, c.asked, p.Stats().Rescored)
			if c.want == "" {
				require.NoError(t, err)
				require.Len(t, got.Tokens, c.ids)
				return
			}
			e, ok := errors.AsType[*policy.Error](err)
			require.True(t, ok, "%v, %+v", err, got)
			require.Equal(t, policy.KindBadReply, e.Kind)
			require.ErrorContains(t, err, c.want)
			require.EqualValues(t, 1, p.Stats().BadReplies)
			require.NotContains(t, err.Error(), "\n")
		})
	}
}

// When a server cannot score, equal logprobs are accepted up to a limit. A reply
// with different logprobs starts the count again.
func TestEqualLogprobsWithoutScores(t *testing.T) {
	value, healthy := 0.0, true
	s := newServer(t, func(a *asked) answer {
		if a.Echo {
			out := answerOK(a)
			out.choice()["logprobs"] = nil
			return out
		}
		if healthy {
			return answerOK(a)
		}
		return setLogprobs(replyOf(a, 50), 0, value)
	})
	p := probed(t, s)
	require.False(t, p.Capabilities().Score)
	generate := func() error {
		_, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(99))
		return err
	}
	healthy = false
	require.ErrorContains(t, generate(), "all ids since the start have logprob 0, and the server cannot score them to confirm it")
	for range 2 {
		healthy = true
		require.NoError(t, generate())
		healthy = false
		require.NoError(t, generate())
		require.NoError(t, generate())
		require.ErrorContains(t, generate(), "at least 128 ids in a row have logprob 0")
		require.ErrorContains(t, generate(), "at least 128 ids in a row have logprob 0")
	}
	require.Zero(t, p.Stats().Rescored)
}

// With top-p a processed logprob is 0 whenever one id is left to choose from. An
// honest server is asked once about that, and not refused where it cannot score.
func TestZerosOfTruncatedLogprobs(t *testing.T) {
	for name, c := range map[string]struct {
		server Capabilities
		asked  int
	}{
		"scores":       {Capabilities{Window: 200, Score: true}, 1},
		"cannot score": {Capabilities{Window: 200}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t, func(a *asked) answer {
				if a.Echo {
					return vllmAnswer(a, 'x')
				}
				return setLogprobs(replyOf(a, 40), 0, 0)
			})
			cfg := config(s.URL)
			cfg.LogprobMode = rollout.LogprobsProcessed
			p := newPolicy(t, cfg)
			assume(p, c.server)
			sp := sampling(99)
			sp.TopP = 0.9
			const replies = 20
			for range replies {
				_, err := p.Generate(t.Context(), prompt(1, 2, 3), sp)
				require.NoError(t, err)
			}
			require.Len(t, s.requests(), replies+c.asked)
		})
	}
}

// A well trained policy is certain of most ids, and of whole short replies. It
// must not cause many requests for scores.
func TestACertainPolicyIsRarelyRescored(t *testing.T) {
	var n atomic.Int64
	s := newServer(t, func(a *asked) answer {
		switch {
		case a.Echo:
			return setLogprobs(vllmAnswer(a, 'x'), 3, 0)
		case n.Add(1)%3 == 0:
			return setLogprobs(replyOf(a, 40), 1, 0) // certain after its first id
		}
		return setLogprobs(replyOf(a, 5), 0, 0)
	})
	p := newPolicy(t, config(s.URL))
	assume(p, Capabilities{Window: 200, Score: true})
	const replies = 300
	for range replies {
		_, err := p.Generate(t.Context(), prompt(1, 2, 3), sampling(99))
		require.NoError(t, err)
	}
	require.Len(t, s.requests(), replies+1, "there must be one request for scores, at the first reply")
}

func TestRepeats(t *testing.T) {
	for name, c := range map[string]struct {
		replies [][]float32
		want    []int
	}{
		"one value":             {[][]float32{{-1, -1}, {-1}, {-1, -1, -1}}, []int{2, 3, 6}},
		"another value":         {[][]float32{{-1, -1}, {-2}, {-2, -2}}, []int{2, 1, 3}},
		"two values":            {[][]float32{{-1, -1}, {-1, -2}, {-1}}, []int{2, 0, 1}},
		"rounding":              {[][]float32{{-1, -2}, {0, -1e-7}, {-2e-7}}, []int{0, 2, 3}},
		"zeros from the start":  {[][]float32{{0, 0}, {0, -1}, {0}}, []int{sinceStart + 2, 0, 1}},
		"minus zero":            {[][]float32{{-1, -2}, {0}, {float32(math.Copysign(0, -1))}}, []int{0, 1, 2}},
		"a value, then another": {[][]float32{{0}, {-1}, {0}}, []int{sinceStart + 1, 1, 1}},
	} {
		var r repeats
		r.suspect()
		for i, logprobs := range c.replies {
			require.Equal(t, c.want[i], r.add(logprobs), "%s: reply %d", name, i)
		}
	}
}
