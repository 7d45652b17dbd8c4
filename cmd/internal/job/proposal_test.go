package job

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/config"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// processed is a scripted policy with processed logprobs and a function that scores tokens.
type processed struct {
	*scripted.Policy
	score func() error
}

func (p processed) Abilities() policy.Abilities {
	a := p.Policy.Abilities()
	a.Description.LogprobMode, a.Score = string(rollout.LogprobsProcessed), p.Score
	return a
}

func (p processed) Generate(ctx context.Context, at policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	c, err := p.Policy.Generate(ctx, at, sp)
	c.LogprobMode = rollout.LogprobsProcessed
	return c, err
}

func (p processed) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	if err := p.score(); err != nil {
		return nil, err
	}
	scores, err := p.Policy.Score(ctx, prefix, ids)
	for i := range scores {
		scores[i] -= 0.5
	}
	return scores, err
}

// unscored is a policy that cannot score tokens.
type unscored struct{ policy.Policy }

func (p unscored) Abilities() policy.Abilities {
	a := p.Policy.Abilities()
	a.Score = nil
	return a
}

// mixed plays groups of 6 rollouts that use two temperatures.
func mixed(pol policy.Policy) *Registry {
	r := registry(guess)
	config.Register(&r.Policies, "scripted", "", func(Deps, none) (policy.Policy, error) { return pol, nil })
	config.Register(&r.Strategies, "group", "", func(Deps, groupConfig) (search.Strategy, error) {
		hot := rollout.DefaultSampling()
		hot.Temperature = 1.5
		s := search.Group{Size: 6}.Strategy()
		s.Passes[0].Proposal = search.Mixture{Parts: []search.Part{
			{Weight: 1, Sampling: search.Sampling{Name: search.AnchorName}}, {Weight: 2, Sampling: search.Sampling{Name: "hot", Params: &hot}},
		}}
		return s, nil
	})
	return r
}

func TestEdgesWithOtherSamplingHaveAnchorLogprobs(t *testing.T) {
	pol := processed{scripted.New(guess), func() error { return nil }}
	dir := filepath.Join(t.TempDir(), "run")
	sum, err := opened(t, mixed(pol), job).Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	require.Equal(t, 36, sum.Finished)
	proposals := map[string]int{}
	sampling := map[rollout.TreeID]map[int32]string{}
	for _, n := range nodesOf(t, dir) {
		if sampling[n.Tree] == nil {
			sampling[n.Tree] = map[int32]string{}
		}
		sampling[n.Tree][n.Node] = n.Proposal
		proposals[n.Proposal]++
	}
	require.Positive(t, proposals["hot"])
	require.Positive(t, proposals[search.AnchorName])
	for _, s := range samplesOf(t, dir) {
		if sampling[s.TreeID][s.Branch[1]] == search.AnchorName {
			require.Nil(t, s.AnchorLogprobs)
			require.Equal(t, 1.0, s.Sampling.Temperature)
			continue
		}
		require.Equal(t, 1.5, s.Sampling.Temperature)
		for i, lp := range s.Logprobs {
			require.Equal(t, lp-0.5*float32(s.SampledMask[i]), s.AnchorLogprobs[i])
		}
	}
}

func TestUnusableProposalsAreRefused(t *testing.T) {
	scores := processed{scripted.New(guess), func() error { return nil }}
	for name, c := range map[string]struct {
		pol  policy.Policy
		set  []string
		want string
	}{
		"no scorer":           {unscored{scores}, nil, "search: group uses other sampling parameters than the run (search.proposal). A trainer then needs the logprobs with those of the run, but the policy cannot score tokens"},
		"raw logprobs":        {scripted.New(guess), nil, "search: group uses other sampling parameters than the run (search.proposal). This needs processed logprobs"},
		"another temperature": {scores, []string{"sampling.temperature=0.7"}, "search: group uses other sampling parameters than the run (search.proposal). This needs temperature 1 without truncation"},
		"truncation":          {scores, []string{"sampling.top_p=0.9"}, "top_p 0.9"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Parse(mixed(c.pol), "job.yaml", []byte(job), c.set)
			require.NoError(t, err)
			_, err = p.Open(t.Context())
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "\n", "one problem is one line")
		})
	}
}

// If tokens cannot be scored, their rollout fails and has no reward.
func TestFailedScoreIsAnInfrastructureFailure(t *testing.T) {
	var calls atomic.Int64
	pol := processed{scripted.New(guess), func() error {
		if calls.Add(1) <= 1 {
			return &policy.Error{Kind: policy.KindRefused, Server: "fake"}
		}
		return nil
	}}
	sum, err := opened(t, mixed(pol), job).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Equal(t, 1, sum.Failed)
	require.Equal(t, 35, sum.Scored)
}
