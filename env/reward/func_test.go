package reward_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/reward"
	"focus/rollout"
)

// Only a failure of the class task can become 0 under `on_error: zero`.
func TestOnlyTheModelsTextMakesAFailureOfTheTask(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx  context.Context
		err  error
		want rollout.FailureClass
	}{
		"an odd reply":          {t.Context(), errors.New("not a number"), rollout.FailureTask},
		"a marked outage":       {t.Context(), env.Outage(errors.New("down")), rollout.FailureInfrastructure},
		"a refused connection":  {t.Context(), errors.New("dial tcp 127.0.0.1:1: connect: connection refused"), rollout.FailureInfrastructure},
		"a run that is stopped": {ended, context.Canceled, rollout.FailureInfrastructure},
	} {
		r := reward.Func("mine", func(context.Context, reward.Sample) (float64, error) { return 1, c.err })
		got := r.Score(c.ctx, []reward.Sample{{}})[0]
		require.Nil(t, got.Value, name)
		require.Equal(t, c.want, got.Failure.Class, name)
	}
}

func TestASampleWithoutItsRolloutHasNoEpisode(t *testing.T) {
	r := reward.Func("mine", func(_ context.Context, s reward.Sample) (float64, error) {
		return float64(len(s.Episode().Replies)), nil
	})
	got := r.Score(t.Context(), []reward.Sample{{}})[0]
	require.Nil(t, got.Value)
	require.Contains(t, got.Failure.Detail, "has no rollout")
}

func TestTheTruthAsText(t *testing.T) {
	for raw, want := range map[string]string{``: ``, `null`: ``, `" a\n"`: " a\n", `2.0`: `2.0`, `["a"]`: `["a"]`} {
		require.Equal(t, want, reward.Sample{Task: rollout.Task{Truth: []byte(raw)}}.Truth())
	}
}
