package training

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/policy"
	"focus/rollout"
)

func TestTheBoundIsTheTrainerIfItIsTheSlowerOne(t *testing.T) {
	for name, c := range map[string]struct {
		staleness            int
		step, load, evaluate time.Duration
		// batch and summary are the keys of the trainer's bounds, or empty if the job is the bound.
		batch, summary string
	}{
		"each batch is ready":      {staleness: 1, step: time.Minute, batch: "policy.urls", summary: "policy.urls"},
		"a quick trainer":          {staleness: 1, step: time.Millisecond},
		"slow updates":             {staleness: 1, step: 20 * time.Second, load: time.Minute, batch: "paused", summary: "paused"},
		"a slow trainer on-policy": {step: time.Minute, summary: "max_staleness"},
		"long evaluations":         {step: time.Millisecond, evaluate: time.Minute},
	} {
		runInBubble(t, name, func(t *testing.T) {
			m := newModel()
			m.more = func(can *policy.Abilities) {
				backendtest.Override(can).LoadWeights = func(_ context.Context, _ string, v rollout.PolicyVersion) error {
					time.Sleep(c.load)
					m.SetVersion(v)
					return nil
				}
			}
			dir := t.TempDir()
			s, end := start(t, m, dir, c.staleness)
			time.Sleep(5 * time.Minute) // the trainer loads its model
			keyOf := func(b tally.Bound) string {
				if b.By != "trainer" {
					return ""
				}
				assert.InDelta(t, 0.8, b.Share, 0.2)
				return b.Key
			}
			var last *Batch
			for step := range 5 {
				last = take(t, s, 2)
				if step == 0 {
					require.Empty(t, keyOf(last.Bound), "the trainer has waited for the first batch")
				}
				time.Sleep(c.step)
				require.NoError(t, s.UpdateWeights(t.Context(), "weights", rollout.PolicyVersion(strconv.Itoa(step+1))))
				require.NoError(t, s.WithPolicy(t.Context(), func(policy.Policy) error {
					time.Sleep(c.evaluate)
					return nil
				}))
			}
			if c.batch != "" {
				assert.InDelta(t, last.Bound.Share, last.Metrics["bounded_by/trainer"], 0)
			}
			if c.batch != "" || c.staleness == 0 { // with a quick trainer, a single batch can be ready by chance
				assert.Equal(t, c.batch, keyOf(last.Bound))
			}
			time.Sleep(5 * time.Minute) // the trainer saves its model
			end()
			progress, _, err := rundir.LastProgress(dir)
			require.NoError(t, err)
			assert.NotEmpty(t, progress.Bound.By)
			assert.Equal(t, c.summary, keyOf(progress.Bound))
		})
	}
}

func TestABatchThatComesWithTheLastOneHasNoBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, newModel(), t.TempDir(), 2)
		take(t, s, 2)
		time.Sleep(time.Minute)
		require.Equal(t, "trainer", take(t, s, 2).Bound.By)
		require.Zero(t, take(t, s, 2).Bound)
	})
}
