package batch_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/tinylm"
	"focus/rollout"
)

// Raw logprobs are those that the policy samples from at the temperature 1, but not at the temperature of these folds.
func TestTheSamplingOfAFoldIsCheckedAgainstTopLogprobsAtTheStart(t *testing.T) {
	model := must(tinylm.NewPolicy(tinylm.PolicyConfig{Logprobs: rollout.LogprobsRaw}))
	t.Cleanup(func() { assert.NoError(t, model.Close()) })
	j, _ := sumsJob()
	j.Agent.Policy = model
	j.Agent.Sampling.TopLogprobs = 3
	j.Agent.MaxSteps = 1
	j.Agent.MaxTokens = 1
	j.Count = 1
	cooler := &rollout.SamplingParams{Temperature: 0.7, TopP: 1}
	for _, m := range []contexts.Manager{
		must(contexts.NewSummarize(contexts.SummarizeConfig{Sampling: cooler})),
		contexts.WithoutStep(struct{ contexts.Manager }{must(contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{Sampling: cooler}))}),
	} {
		j.Agent.Context = m
		dir := newDir(t)
		_, err := j.Run(t.Context(), dir)
		require.ErrorContains(t, err, "Agent.Context: sampling: the folds have these parameters")
		assert.ErrorContains(t, err, "set tinylm.PolicyConfig.Logprobs to processed")
		assert.NoDirExists(t, dir)
	}
}
