package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/policy/tinylm"
	"focus/rollout"
	"focus/search"
)

// Rows with edges that were sampled at another temperature also have the logprobs at the
// temperature of the run.
func TestProposalsOnTheEmbeddedPolicy(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	file := jobFile(t, `
seed: 3
tasks: {count: 2}
env: {kind: calculator}
policy: {kind: tinylm}
search: {kind: tree-grpo, trees: 2, nodes: 3, keep: 0, proposal: [{name: anchor}, {name: hot, weight: 2, temperature: 1.5}]}
agent: {max_steps: 3, max_tokens: 48}
`)
	sum := ran(t, file, "--out", dir)
	require.Zero(t, sum.Failed)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	type place struct {
		tree rollout.TreeID
		node int32
	}
	sampling := map[place]string{}
	for n, err := range run.Nodes() {
		require.NoError(t, err)
		sampling[place{n.Tree, n.Node}] = n.Proposal
	}
	pol, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, pol.Close()) }()
	off, both, differ := 0, 0, false
	for s, err := range run.Samples() {
		require.NoError(t, err)
		seen := map[bool]bool{}
		for _, turn := range s.Info.Turns {
			hot := sampling[place{s.TreeID, turn.Node}] != search.AnchorName
			seen[hot] = true
			if s.AnchorLogprobs == nil {
				require.False(t, hot, "an edge off the anchor without its logprobs")
				continue
			}
			got := s.AnchorLogprobs[turn.At : turn.At+turn.N]
			if !hot {
				require.Equal(t, s.Logprobs[turn.At:turn.At+turn.N], got)
				continue
			}
			off++
			want, err := pol.Score(t.Context(), rollout.NewTokens(s.TokenIDs[:turn.At]...), s.TokenIDs[turn.At:turn.At+turn.N])
			require.NoError(t, err)
			require.InDeltaSlice(t, want, got, 1e-5, "row %s", s.SampleID)
			for i := range got {
				differ = differ || got[i] != s.Logprobs[turn.At+i]
			}
		}
		require.Equal(t, seen[true], s.AnchorLogprobs != nil, "the column is there where a turn was sampled off the anchor")
		if seen[true] && seen[false] {
			both++
		}
	}
	require.Positive(t, off)
	require.Positive(t, both, "no row has both kinds of turns")
	require.True(t, differ, "both temperatures gave the same logprobs")
}

func TestUnusableProposalsAreRefused(t *testing.T) {
	text := func(proposal, more string) string {
		return "tasks: {count: 1}\nenv: {kind: calculator}\npolicy: {kind: tinylm" + more + "}\nsearch: {kind: group, proposal: [" + proposal + "]}\n"
	}
	const hot = "{name: hot, temperature: 1.5}"
	for name, c := range map[string]struct{ text, want string }{
		"truncation":           {text("{name: cut, top_p: 0.9}", ""), "top_p, top_k and min_p cannot be used here"},
		"no parameters":        {text("{name: cold}", ""), `temperature: is missing for "cold"`},
		"no name":              {text("{temperature: 1.5}", ""), "name: is missing"},
		"an anchor of its own": {text("{name: anchor, temperature: 1.5}", ""), "anchor means the sampling parameters of the run"},
		"greedy":               {text("{name: cold, temperature: 0}", ""), "temperature: must be from 0.01 to 2"},
		"no weight":            {text("{name: hot, temperature: 1.5, weight: 0}", ""), "weight: must be above 0"},
		"raw logprobs":         {text(hot, ", logprobs: raw"), "but the policy reports raw ones"},
		"the run truncates":    {text(hot, "") + "sampling: {top_k: 5}\n", "This needs temperature 1 without truncation"},
		"the run is cold":      {text(hot, "") + "sampling: {temperature: 0.5}\n", "This needs temperature 1 without truncation"},
	} {
		t.Run(name, func(t *testing.T) {
			code, _, errs := focus(t, "run", jobFile(t, c.text), "--out", newDir(t))
			require.NotEqual(t, cmd.ExitDone, code)
			require.Contains(t, errs, c.want)
			require.Contains(t, errs, "search")
		})
	}
}
