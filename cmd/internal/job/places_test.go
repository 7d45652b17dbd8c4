package job

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestLongRepliesThatWaitForRewardsHoldBackNewOnes(t *testing.T) {
	for _, c := range []struct {
		name    string
		letters int
		want    []int64
	}{
		{"short replies", 10, []int64{12}},
		{"long replies", 4100, []int64{4, 5, 6, 7}}, // three can start while the first group ends
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked, beforeAnyReward atomic.Int64
				r := withReward(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
					time.Sleep(time.Second)
					asked.Add(1)
					return reply(strings.Repeat("a", c.letters)), nil
				}, func(ctx context.Context, s []reward.Sample) []reward.Score {
					time.Sleep(10 * time.Second)
					beforeAnyReward.CompareAndSwap(0, asked.Load())
					return new(calls).length(ctx, s)
				})
				sum, _, err := run(t, opened(t, r, questions(t, "tested"), "run.concurrency=4", "agent.max_tokens=5000"))
				require.NoError(t, err)
				require.Equal(t, 12, sum.Verified.Rollouts)
				require.Contains(t, c.want, beforeAnyReward.Load())
			})
		})
	}
}
