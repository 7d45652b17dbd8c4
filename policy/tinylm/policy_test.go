package tinylm

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/policytest"
	"focus/rollout"
)

func startPolicy(t *testing.T, c PolicyConfig) *Policy {
	t.Helper()
	p, err := NewPolicy(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

func TestPolicyConforms(t *testing.T) {
	policytest.Run(t, func(t *testing.T) policy.Policy { return startPolicy(t, PolicyConfig{}) })
}

func TestPolicyEndsAtAStopString(t *testing.T) {
	p := startPolicy(t, PolicyConfig{})
	prompt, err := p.Prepare([]rollout.Message{rollout.User("What is 17 + 25?")}, nil)
	require.NoError(t, err)
	sp := rollout.SamplingParams{TopP: 1, MaxTokens: 8}
	whole, err := p.Generate(t.Context(), prompt, sp)
	require.NoError(t, err)
	text, ends := p.Decode(whole.Tokens)
	sp.StopStrings = []string{text[:ends[1]+1]} // the third id completes it
	got, err := p.Generate(t.Context(), prompt, sp)
	require.NoError(t, err)
	require.Equal(t, whole.Tokens[:3], got.Tokens)
	require.Equal(t, whole.Logprobs[:3], got.Logprobs)
	require.Equal(t, rollout.FinishStop, got.Finish)
	require.EqualValues(t, -1, got.Matched)
}

func TestPolicyCountsIDsBeforeTheirReplyEnds(t *testing.T) {
	p := startPolicy(t, PolicyConfig{})
	sampled := p.Abilities().Sampled
	reply, err := p.Generate(t.Context(), policy.Prompt{Tokens: rollout.NewTokens(5, 6)}, rollout.SamplingParams{TopP: 1, MaxTokens: 4})
	require.NoError(t, err)
	require.Len(t, reply.Tokens, int(sampled()))

	var seen []int64
	look := func([]int32) bool {
		seen = append(seen, sampled())
		return false
	}
	_, err = p.Engine().do(t.Context(), request{IDs: []int32{5, 6}, MaxTokens: 3, sampled: &p.sampled, ends: look})
	require.NoError(t, err)
	require.Equal(t, []int64{5, 6, 7}, seen)
}

func TestPolicyRefusals(t *testing.T) {
	p := startPolicy(t, PolicyConfig{})
	full := policy.Prompt{Tokens: rollout.NewTokens(make([]rollout.TokenID, p.Abilities().Window)...)}
	sp := rollout.DefaultSampling()
	sp.MaxTokens = 1
	_, err := p.Generate(context.Background(), full, sp)
	require.ErrorIs(t, err, policy.ErrContextFull)
	var refused *policy.Error
	require.ErrorAs(t, err, &refused)
	require.False(t, refused.Temporary())

	sp.MaxTokens = 0
	_, err = p.Generate(context.Background(), policy.Prompt{Tokens: rollout.NewTokens(1)}, sp)
	require.ErrorAs(t, err, &refused)

	gone, cancel := context.WithCancel(context.Background())
	cancel()
	sp.MaxTokens = 1
	_, err = p.Generate(gone, policy.Prompt{Tokens: rollout.NewTokens(1)}, sp)
	require.ErrorIs(t, err, context.Canceled)
}

func TestPolicyConfigIsChecked(t *testing.T) {
	_, err := NewPolicy(PolicyConfig{Logprobs: "cooked"})
	require.ErrorContains(t, err, `logprobs: "cooked"`)
	_, err = NewPolicy(PolicyConfig{Model: "testdata/nothing"})
	require.ErrorContains(t, err, "testdata/nothing")
	require.ErrorContains(t, err, "give its folder")
}

func TestBundledCheckpoint(t *testing.T) {
	p := startPolicy(t, PolicyConfig{Logprobs: rollout.LogprobsRaw})
	require.GreaterOrEqual(t, p.Abilities().Window, 2048)
	d := p.Abilities().Description
	require.Equal(t, "raw", d.LogprobMode)
	require.Equal(t, "bundled", d.Model)
	text, _ := p.Decode(p.StopIDs())
	require.Equal(t, "<|im_end|>", text)
	require.Equal(t, p.StopIDs(), p.Engine().Model().EOS)
}

func TestLogitsOfBundledCheckpointAgreeWithTransformers(t *testing.T) {
	m, err := loadFS(Bundled())
	require.NoError(t, err)
	checkGolden(t, m, "logits-bundled.json.gz")
}

func TestPoliciesOfTheBundledModelShareNoConfiguration(t *testing.T) {
	changed := startPolicy(t, PolicyConfig{}).Engine().Model()
	vocab, end := changed.Vocab, changed.EOS[0]
	changed.Vocab++
	changed.EOS[0]++
	next := startPolicy(t, PolicyConfig{}).Engine().Model()
	require.Equal(t, vocab, next.Vocab)
	require.Equal(t, end, next.EOS[0])
}
