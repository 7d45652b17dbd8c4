package replies

import (
	"cmp"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// source puts a log in front of a policy.
type source struct {
	log    *Log
	policy policy.Policy
}

func (l *Log) source(p policy.Policy) source { return source{l, p} }

func (s source) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	from := policy.OriginOf(ctx)
	c, _, err := s.log.Generate(ctx, cmp.Or(from.Key, from.Session), p.Tokens, sp, nil, func([]rollout.TokenID, rollout.SamplingParams) (rollout.Completion, *Full, error) {
		c, err := s.policy.Generate(ctx, p, sp)
		return c, nil, err
	})
	return c, err
}

func (s source) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	from := policy.OriginOf(ctx)
	return s.log.Score(from.Session, from.Request, prefix, ids, func() ([]float32, error) { return s.policy.Abilities().Score(ctx, prefix, ids) })
}

// Each part of a request belongs to its identity.
func TestOtherRequestsAreAskedFor(t *testing.T) {
	base := rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 8, Seed: 3, StopIDs: []rollout.TokenID{5}}
	prompt := rollout.NewTokens(1, 2)
	keys := map[uint64]string{replyKey(prompt, base): "the same"}
	for part, change := range map[string]func(*rollout.SamplingParams){
		"temperature":        func(p *rollout.SamplingParams) { p.Temperature = 0.5 },
		"top-p":              func(p *rollout.SamplingParams) { p.TopP = 0.5 },
		"top-k":              func(p *rollout.SamplingParams) { p.TopK = 1 },
		"min-p":              func(p *rollout.SamplingParams) { p.MinP = 0.5 },
		"max tokens":         func(p *rollout.SamplingParams) { p.MaxTokens = 9 },
		"seed":               func(p *rollout.SamplingParams) { p.Seed = 4 },
		"stop strings":       func(p *rollout.SamplingParams) { p.StopStrings = []string{"a", "b"} },
		"other stop strings": func(p *rollout.SamplingParams) { p.StopStrings = []string{"ab"} },
		"stop ids":           func(p *rollout.SamplingParams) { p.StopIDs = nil },
		"max repeated":       func(p *rollout.SamplingParams) { p.MaxRepeated = 16 },
		"more repeated":      func(p *rollout.SamplingParams) { p.MaxRepeated = 17 },
	} {
		sp := base
		change(&sp)
		keys[replyKey(prompt, sp)] = part
	}
	keys[replyKey(rollout.NewTokens(2, 1), base)] = "prompt"
	require.Len(t, keys, 13)
	require.Equal(t, "the same", keys[replyKey(rollout.NewTokens(1).Append(2), base)])
}

func TestAReplyWithoutStopStringsAnswersARequestWithThem(t *testing.T) {
	for _, c := range []struct {
		name          string
		first, second []string
		calls         int64
	}{
		{"it was sampled without", nil, []string{"a"}, 1},
		{"it may have ended at one", []string{"a"}, nil, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			pol := scripted.New(scripted.Say("ab"))
			src := open(t, t.TempDir()).source(pol)
			for _, stops := range [][]string{c.first, c.second} {
				_, err := src.Generate(t.Context(), policy.Prompt{Tokens: rollout.NewTokens(1)}, rollout.SamplingParams{TopP: 1, MaxTokens: 9, StopStrings: stops})
				require.NoError(t, err)
			}
			require.Equal(t, c.calls, pol.Calls())
		})
	}
}

func TestOtherErrorsAreNotLogged(t *testing.T) {
	calls := 0
	pol := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		calls++
		return nil, &policy.Error{Kind: policy.KindServer}
	})
	src := open(t, t.TempDir()).source(pol)
	for range 2 {
		_, err := src.Generate(t.Context(), policy.Prompt{Tokens: rollout.NewTokens(1)}, rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 1})
		require.Error(t, err)
	}
	require.Equal(t, 2, calls)
}

// scorer is a policy that scores ids by their number.
type scorer struct {
	*scripted.Policy
	calls int
}

func (s *scorer) Abilities() policy.Abilities {
	can := s.Policy.Abilities()
	can.Score = func(_ context.Context, _ rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
		s.calls++
		out := make([]float32, len(ids))
		for i, id := range ids {
			out[i] = -float32(id)
		}
		return out, nil
	}
	return can
}

func TestScoresAreLogged(t *testing.T) {
	dir := t.TempDir()
	pol := &scorer{Policy: echoes()}
	for range 2 {
		l := open(t, dir)
		src := l.source(pol)
		got, err := src.Score(t.Context(), rollout.NewTokens(1, 2), []rollout.TokenID{3, 4})
		require.NoError(t, err)
		require.Equal(t, []float32{-3, -4}, got)
		got, err = src.Score(t.Context(), rollout.NewTokens(1, 2, 3), []rollout.TokenID{4})
		require.NoError(t, err)
		require.Equal(t, []float32{-4}, got)
		require.NoError(t, l.Close())
	}
	require.Equal(t, 2, pol.calls)
}

func TestValuesAreLogged(t *testing.T) {
	dir := t.TempDir()
	state := func(branch string) rollout.State { return rollout.State{Task: rollout.Task{ID: "a"}, Branch: branch} }
	prompt := func(rollout.State) (rollout.Tokens, error) { return rollout.NewTokens(1), nil }
	asked := 0
	model := func(_ context.Context, states []rollout.State) []*float64 {
		asked += len(states)
		out := make([]*float64, len(states))
		for i, s := range states {
			if s.Branch != "missing" {
				v := float64(len(s.Branch))
				out[i] = &v
			}
		}
		return out
	}
	for life := range 2 {
		l := open(t, dir)
		values := l.Values("model 1", prompt, model)
		got := values(t.Context(), []rollout.State{state("xx"), state("missing")})
		require.EqualValues(t, 2, *got[0])
		require.Nil(t, got[1])
		got = values(t.Context(), []rollout.State{state("missing"), state("xxxx"[:3+life]), state("xx")})
		require.Nil(t, got[0])
		require.EqualValues(t, 3+life, *got[1])
		require.EqualValues(t, 2, *got[2])
		require.NoError(t, l.Close())
	}
	require.Equal(t, 4, asked, "each state once")
	l := open(t, dir)
	l.Values("model 2", prompt, model)(t.Context(), []rollout.State{state("xx")})
	require.Equal(t, 5, asked, "another model")
}

func TestFailedValuesAreNotLogged(t *testing.T) {
	prompt := func(rollout.State) (rollout.Tokens, error) { return rollout.NewTokens(1), nil }
	l := open(t, t.TempDir())
	calls := 0
	values := l.Values("m", prompt, func(context.Context, []rollout.State) []*float64 { calls++; return nil })
	for range 2 {
		require.Empty(t, values(t.Context(), make([]rollout.State, 2)))
	}
	require.Equal(t, 2, calls)
}
