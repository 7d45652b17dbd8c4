package training

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/env/reward"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// startWithCheck starts a training whose reward checks each list of rows with the function.
func startWithCheck(t *testing.T, m *model, check func([]rollout.Task) error) *Session {
	score := func(_ context.Context, samples []reward.Sample) []reward.Score {
		return slices.Repeat([]reward.Score{{Value: new(1.0)}}, len(samples))
	}
	r := registry(m)
	config.Register(&r.Rewards, "checking", "", func(job.Deps, struct{}) (job.Reward, error) {
		return job.Reward{Weight: 1, Name: "checking", Score: score, Check: check}, nil
	})
	p, err := job.Parse(r, "job.yaml", []byte("{tasks: {count: 24}, env: calculator, warnings: {env-reward-unused: ignore}, policy: model, search: group, reward: checking}"), nil)
	require.NoError(t, err)
	s, _ := startPlan(t, Config{Version: "0"}, p, t.TempDir())
	return s
}

func TestTheCheckOfRowsWaitsOnlyForAShortage(t *testing.T) {
	errBadRow := errors.New("the row has no tests")
	errNoRoom := errors.New("no room for a sandbox")
	for name, c := range map[string]struct {
		failure  error
		failures int
		checks   int
		want     error
	}{
		"a bad row":                  {errBadRow, 1, 1, errBadRow},
		"a shortage that ends":       {blame.Shortage(errNoRoom), 3, 4, nil},
		"a shortage that never ends": {blame.Shortage(errNoRoom), 2 * maxShortages, maxShortages + 1, errNoRoom},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const trainerRows = 2
				m, checks := newModel(), 0
				s := startWithCheck(t, m, func(tasks []rollout.Task) error {
					if len(tasks) != trainerRows { // the job also checks its own tasks
						return nil
					}
					checks++
					if checks > c.failures {
						return nil
					}
					return c.failure
				})
				require.ErrorIs(t, s.CheckRows(t.Context(), "", rowsOf(1, 2), 0), c.want)
				require.Equal(t, c.checks, checks)
				synctest.Wait()
				require.Zero(t, m.replies.Load(), "a row was played")
			})
		})
	}
}
