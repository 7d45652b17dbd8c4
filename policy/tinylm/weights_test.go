package tinylm

import (
	"bytes"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/weightstest"
	"focus/rollout"
)

func TestRepliesNameTheirWeightsAcrossAnUpdate(t *testing.T) {
	folder := weightstest.Changed(t, Bundled(), 11, 0)
	p := startPolicy(t, PolicyConfig{})
	fresh := map[rollout.PolicyVersion]*Policy{p.Version(): startPolicy(t, PolicyConfig{}), "v2": startPolicy(t, PolicyConfig{Model: folder})}
	prompt, err := p.Prepare([]rollout.Message{rollout.User("2+3")}, nil)
	require.NoError(t, err)
	play := func(seed int64) rollout.PolicyVersion {
		sp := rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 8, Seed: seed}
		got, err := p.Generate(t.Context(), prompt, sp)
		if !assert.NoError(t, err) {
			return ""
		}
		want, err := fresh[got.Versions[0].Version].Generate(t.Context(), prompt, sp)
		assert.NoError(t, err)
		assert.Equal(t, want.Logprobs, got.Logprobs)
		return got.Versions[0].Version
	}
	old := play(0)
	size := p.Engine().prefix.size
	var players sync.WaitGroup
	for seed := range int64(3) {
		players.Go(func() {
			for play(seed) == old && !t.Failed() {
			}
		})
	}
	assert.NoError(t, p.Abilities().Backend.LoadWeights(t.Context(), folder, "v2"))
	assert.EqualValues(t, "v2", play(0))
	assert.Same(t, size, p.Engine().prefix.size, "the new cache may take the memory of the old one")
	players.Wait()
}

func TestBadWeightsLeaveTheOldOnes(t *testing.T) {
	p := startPolicy(t, PolicyConfig{})
	old := p.Version()
	with := func(file, from, to string) string {
		return weightstest.Edit(t, weightstest.Changed(t, Bundled(), 11, 0), file, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(from), []byte(to)) })
	}
	for _, tc := range []struct {
		want   string
		folder string
	}{
		{"no such folder", "nowhere"},
		{"not finite", weightstest.Changed(t, Bundled(), 1001, 0x7fc0)},
		{"another model", with("config.json", `"num_hidden_layers": 5`, `"num_hidden_layers": 4`)},
		{"another tokenizer", with("tokenizer.json", "<tool_call>", "<call>")},
	} {
		t.Run(tc.want, func(t *testing.T) {
			assert.ErrorContains(t, p.LoadWeights(t.Context(), tc.folder, "v2"), tc.want)
		})
	}
	good := weightstest.Changed(t, Bundled(), 11, 0)
	assert.ErrorContains(t, p.LoadWeights(t.Context(), good, "default"), "without a name")
	assert.Equal(t, old, p.Version())
}
