package job

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

// byDifficulty gives the task "easy" 1, "hard" 0, and the others either.
func byDifficulty(_ context.Context, samples []reward.Sample) (out []reward.Score) {
	for _, s := range samples {
		v, fixed := map[rollout.TaskID]float64{"easy": 1, "hard": 0}[s.Task.ID]
		if !fixed {
			v = float64(len(s.Answer()) % 2)
		}
		out = append(out, reward.Score{Value: &v})
	}
	return out
}

func TestMemoryAndPilotDependOnNoTimingOrInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := fmt.Sprintf(`
tasks: {path: %q, shuffle: true, epochs: 9, max_rest: 1}
reward: tested
mix: [{name: rests}, {name: always, tasks: {max_rest: 0, count: 1}}]
policy: scripted
run: {retries: -1}
`, fileOfTasks(t, `{"id":"easy","prompt":"w"}`, `{"id":"hard","prompt":"x"}`, `{"id":"a","prompt":"y"}`, `{"id":"b","prompt":"z"}`))
		// play is killed at a request, and has an outage at a call of the reward.
		play := func(dir string, concurrency int, kill, outage int64) (Summary, error) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var scored atomic.Int64
			r := withReward(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				if c.N == kill {
					cancel()
				}
				time.Sleep(time.Millisecond << (c.Sampling.Seed % 7))
				return answering(ctx, c)
			}, func(ctx context.Context, s []reward.Sample) []reward.Score {
				if scored.Add(1) == outage {
					return []reward.Score{{Failure: blame.Failure(blame.Outage, "down", context.DeadlineExceeded)}}
				}
				return byDifficulty(ctx, s)
			})
			config.Register(&r.Strategies, "group", "", func(Deps, none) (search.Strategy, error) {
				return search.Spread{Pilot: 2, UntilSpread: 6}.On(search.Group{Size: 4}.Strategy())
			})
			return resumed(t, r, text, dir, fmt.Sprint("run.concurrency=", concurrency)).Run(ctx, Options{Out: dir, Resume: true})
		}
		want, err := play(t.TempDir(), 1, -1, -1)
		require.NoError(t, err)
		require.False(t, want.Stopped)
		require.Equal(t, 45, want.Groups+want.Rested)
		require.Equal(t, 9, want.Sources["always"].PilotStopped)
		rollouts := map[rollout.TaskID][9]int{}
		for _, s := range samplesOf(t, want.Dir) {
			require.True(t, s.OutcomeAdaptive)
			if byEpoch := rollouts[s.TaskID]; s.Info.Task.Source == "rests" {
				byEpoch[s.Info.Task.Draw]++
				rollouts[s.TaskID] = byEpoch
			}
		}
		require.Equal(t, [9]int{2, 0, 2, 0, 2, 0, 2, 0, 2}, rollouts["easy"])
		require.Equal(t, [9]int{6, 0, 6, 0, 6, 0, 6, 0, 6}, rollouts["hard"])

		dir := t.TempDir()
		got, _ := play(dir, 64, 45, -1)
		require.True(t, got.Stopped)
		got, err = play(dir, 3, -1, 15)
		require.Error(t, err)
		require.Less(t, got.Groups, want.Groups-1, "the later epochs of the lost task wait for it")
		got, err = play(dir, 64, -1, -1)
		require.NoError(t, err)
		require.Equal(t, want.Verified.Digest, got.Verified.Digest)
		require.Equal(t, []int{want.Rested, want.PilotStopped, want.Extended, want.ExtendedToSpread}, []int{got.Rested, got.PilotStopped, got.Extended, got.ExtendedToSpread})
	})
}

func TestMemoryTellsABrokenTaskFromABrokenReward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := fmt.Sprintf(`
tasks: {path: %q, epochs: 20, max_rest: 8}
reward: tested
policy: scripted
run: {retries: -1, concurrency: 64, give_up_after: 8}
`, fileOfTasks(t, `{"id":"bad","prompt":"w"}`, `{"id":"easy","prompt":"x"}`))
		play := func(breaks func(rollout.Task) bool) (Summary, error) {
			r := withReward(answering, func(ctx context.Context, s []reward.Sample) []reward.Score {
				out := byDifficulty(ctx, s)
				for i := range s {
					if breaks(s[i].Task) {
						out[i] = reward.Score{Failure: blame.Failure(blame.Infrastructure, "raised", errors.New("no answer"))}
					}
				}
				return out
			})
			config.Register(&r.Strategies, "group", "", func(Deps, none) (search.Strategy, error) { return search.Group{Size: 2}.Strategy(), nil })
			dir := t.TempDir()
			return resumed(t, r, text, dir).Run(t.Context(), Options{Out: dir, Resume: true})
		}
		got, err := play(func(task rollout.Task) bool { return task.ID == "bad" })
		require.NoError(t, err)
		require.Equal(t, 40, got.RewardBroke)
		require.Less(t, got.Elapsed, 5.0, "only its first group is held back")

		_, err = play(func(task rollout.Task) bool { return task.ID == "bad" || task.Draw > 0 })
		require.ErrorContains(t, err, "gave up")
	})
}

func TestMemoryWithOneEpochGetsAWarning(t *testing.T) {
	require.Contains(t, scheduleOf(t, "tasks.max_rest=8").unusedMaxRest(), "add tasks.epochs")
	require.Empty(t, scheduleOf(t, "tasks.max_rest=8", "tasks.epochs=2").unusedMaxRest())
}
