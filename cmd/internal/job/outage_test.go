package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// outageEnv fails each step while down returns an error.
type outageEnv struct {
	env.Env
	down func() error
}

func (e outageEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	if err := e.down(); err != nil {
		return s, nil, err
	}
	return e.Env.Step(ctx, s, a)
}

// withOutage returns a registry in which one part fails with a verdict for some time, from its second call on.
func withOutage(part string, v blame.Verdict, lasts time.Duration) *Registry {
	var n atomic.Int64
	end := time.Now().Add(lasts)
	down := func(of string) error {
		if of != part || n.Add(1) < 2 || !time.Now().Before(end) {
			return nil
		}
		return blame.Mark(v, errors.New("the "+part+" is down"))
	}
	r := withReward(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if err := down("policy"); err != nil {
			return nil, &policy.Error{Kind: policy.KindUnreachable, Err: err}
		}
		return guess(ctx, c)
	}, func(ctx context.Context, samples []reward.Sample) []reward.Score {
		if err := down("reward"); err != nil {
			return slices.Repeat([]reward.Score{{Failure: blame.Failure(v, reward.CauseUnreachable, err)}}, len(samples))
		}
		return new(calls).length(ctx, samples)
	})
	config.Register(&r.Envs, "calculator", "", func(_ Deps, c calculator.Config) (env.Env, error) {
		e, err := calculator.New(c)
		return outageEnv{e, func() error { return down("env") }}, err
	})
	return r
}

func TestAnOutageChangesNoRow(t *testing.T) {
	slowtest.Mark(t)
	set := []string{"reward={kind: tested, on_error: zero}", "run.give_up_after=-1", "run.outage_wait=2m", "tasks.count=3", "warnings.env-reward-unused=ignore"}
	want, _, err := run(t, opened(t, withOutage("", "", 0), job, set...))
	require.NoError(t, err)
	for _, part := range []string{"policy", "env", "reward"} {
		for _, c := range []struct {
			verdict blame.Verdict
			lasts   time.Duration
			says    string
		}{
			{blame.Gone, time.Minute, ""},
			{blame.Gone, time.Hour, "did not come back within 2m0s"},
			{blame.Outage, time.Hour, "is down"},
			{blame.Job, time.Hour, "stopped: "},
		} {
			t.Run(fmt.Sprint(part, c.verdict, c.lasts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dir, waited := t.TempDir(), 0.0
					sum, err := opened(t, withOutage(part, c.verdict, c.lasts), job, set...).Run(t.Context(), Options{Out: dir, Report: func(p rundir.Progress) { waited = max(waited, p.Waited) }})
					require.Equal(t, c.verdict == blame.Gone, waited > 55, "waited %v s", waited)
					require.Less(t, sum.Elapsed, 130.0)
					if c.says != "" {
						require.ErrorContains(t, err, c.says)
						require.True(t, sum.Stopped)
						sum, err = resumed(t, withOutage("", "", 0), job, dir, set...).Run(t.Context(), Options{Out: dir, Resume: true})
					}
					require.NoError(t, err)
					require.Zero(t, sum.Failed)
					require.Equal(t, want.Verified.Digest, sum.Verified.Digest)
				})
			})
		}
	}
}

func TestRewardThatOnlyBreaksIsNotScoredZero(t *testing.T) {
	r := withReward(answering, func(_ context.Context, samples []reward.Sample) []reward.Score {
		return slices.Repeat([]reward.Score{{Failure: blame.Failure(blame.Policy, reward.CauseRaised, errors.New("KeyError: 'label'"))}}, len(samples))
	})
	sum, err := opened(t, r, questions(t, "{kind: tested, on_error: zero}")).Run(t.Context(), Options{Out: t.TempDir()})
	require.ErrorContains(t, err, "KeyError")
	require.Contains(t, strings.Join(sum.Warnings, "\n"), "KeyError")
	require.Zero(t, sum.Groups)
}
