package job

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// After a stop the job ends within a stated time, whatever its rollouts do, and can be resumed.
func TestStopEndsInTime(t *testing.T) {
	slowtest.Mark(t)
	now := func(context.Context) {}
	soon := func(context.Context) { time.Sleep(10 * time.Second) }
	late := func(ctx context.Context) {
		select {
		case <-time.After(time.Hour):
		case <-ctx.Done():
		}
	}
	deaf := func(context.Context) { time.Sleep(time.Hour) }
	for name, c := range map[string]struct {
		reply, reward func(context.Context)
		drain         string
		// took is the time between the stop and the end, and groups is what was finished.
		took   time.Duration
		groups int
	}{
		"replies that end soon":             {soon, now, "1m", 9 * time.Second, 1},
		"replies that take long":            {late, now, "1m", time.Minute, 0},
		"rewards that take long":            {now, late, "1m", time.Minute, 0},
		"the default time":                  {late, now, "0s", 15 * time.Second, 0},
		"replies that cannot be cancelled":  {deaf, now, "0s", 15*time.Second + 4*time.Second, 0},
		"rewards that cannot be cancelled":  {now, deaf, "0s", 15*time.Second + 4*time.Second, 0},
		"at once, and nothing is cancelled": {deaf, deaf, "1ms", time.Millisecond + 4*time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				scores := func(wait func(context.Context)) func(context.Context, []reward.Sample) []reward.Score {
					return func(ctx context.Context, s []reward.Sample) []reward.Score {
						wait(ctx)
						return new(calls).length(ctx, s)
					}
				}
				replies := func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
					if c.reply(ctx); ctx.Err() != nil {
						return nil, ctx.Err()
					}
					return answering(ctx, call)
				}
				text, dir := questions(t, "tested"), filepath.Join(t.TempDir(), "run")
				quick := withReward(answering, scores(now))
				want, err := opened(t, quick, text).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "whole")})
				require.NoError(t, err)

				stop := make(chan struct{})
				var stopped time.Time
				time.AfterFunc(time.Second, func() { stopped = time.Now(); close(stop) })
				l := opened(t, withReward(replies, scores(c.reward)), text, "run.concurrency=4", "run.drain="+c.drain)
				sum, err := l.Run(t.Context(), Options{Out: dir, Stop: stop})
				require.NoError(t, err)
				require.Equal(t, c.took, time.Since(stopped))
				require.True(t, sum.Stopped)
				require.Equal(t, c.groups, sum.Groups)

				got, err := resumed(t, quick, text, dir).Run(t.Context(), Options{Out: dir, Resume: true})
				require.NoError(t, err)
				require.Equal(t, want.Verified.Digest, got.Verified.Digest)
				time.Sleep(2 * time.Hour) // what could not be cancelled ends now
			})
		})
	}
}
