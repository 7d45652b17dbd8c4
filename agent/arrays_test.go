package agent

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// routing sends a row of experts for each id that it has read, from where it is asked to.
type routing struct {
	*scripted.Policy
	// shift moves the rows, and extra changes their number.
	shift, extra int
}

func (r routing) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	sp.Arrays = nil
	c, err := r.Policy.Generate(ctx, p, sp)
	rows := make([]int32, p.Tokens.Len()+len(c.Tokens)-1-sp.ArraysFrom+r.extra)
	experts := rollout.IntArray(rollout.ArrayRoutedExperts, sp.ArraysFrom+r.shift, rows)
	experts.Prompt = true
	c.Arrays = rollout.Arrays{experts}
	return c, err
}

func (r routing) play(t *testing.T) (rollout.State, error) {
	r.Policy = scripted.New(scripted.Say(add(1), "one"))
	a := newAgent(t, Config{Policy: r, Arrays: []string{rollout.ArrayRoutedExperts}})
	return a.Run(t.Context(), startAndAdvance(t, a, 0))
}

func TestATurnAsksOnlyForTheRowsThatItsSequenceLacks(t *testing.T) {
	s, err := routing{}.play(t)
	require.NoError(t, err)
	turns := slices.Collect(s.Turns())
	require.Zero(t, turns[0].Sampling.ArraysFrom)
	require.Equal(t, turns[0].Context.Len()-1, turns[1].Sampling.ArraysFrom, "the last sampled id had not been read")
	require.Same(t, turns[0], turns[1].Earlier)
}

func TestRowsThatDoNotMatchTheIDsAreRefused(t *testing.T) {
	for name, r := range map[string]routing{
		"the first is missing": {shift: 1, extra: -1},
		"the last is missing":  {extra: -1},
		"one too many":         {extra: 1},
	} {
		_, err := r.play(t)
		require.ErrorContains(t, err, "the rows of routed_experts end at", name)
	}
}
