package training

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// brokenOnce is a reward that breaks for the first group of each fifth task, and counts these groups.
type brokenOnce struct {
	mu     sync.Mutex
	groups map[rollout.TaskID]rollout.TaskID
}

func (b *brokenOnce) score(_ context.Context, samples []reward.Sample) []reward.Score {
	b.mu.Lock()
	defer b.mu.Unlock()
	task := samples[0].Task
	if _, seen := b.groups[task.ID]; !seen && task.Index%5 == 4 && task.Index < 20 {
		b.groups[task.ID] = task.Key()
	}
	score := reward.Score{Value: new(1.0)}
	if b.groups[task.ID] == task.Key() {
		score = reward.Score{Failure: blame.Failure(blame.Infrastructure, "raised", errors.New("bad row"))}
	}
	return slices.Repeat([]reward.Score{score}, len(samples))
}

func startBrokenOnce(t *testing.T, staleness int) (*Session, *brokenOnce) {
	broken := &brokenOnce{groups: map[rollout.TaskID]rollout.TaskID{}}
	r := registry(newModel())
	config.Register(&r.Rewards, "fragile", "", func(job.Deps, struct{}) (job.Reward, error) {
		return job.Reward{Weight: 1, Name: "fragile", Score: broken.score}, nil
	})
	p, err := job.Parse(r, "job.yaml", []byte("{tasks: {count: 200}, env: calculator, warnings: {env-reward-unused: ignore}, policy: model, search: group, reward: fragile}"), nil)
	require.NoError(t, err)
	s, _ := startPlan(t, Config{MaxStaleness: staleness, Version: "0"}, p, t.TempDir())
	return s, broken
}

func (b *brokenOnce) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.groups)
}

func TestAFailedGroupThatAnUpdateHasReplacedIsNotStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, broken := startBrokenOnce(t, 1)
		take(t, s, 4)
		for broken.count() == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		for _, version := range []rollout.PolicyVersion{"1", "2"} {
			require.NoError(t, s.UpdateWeights(t.Context(), t.TempDir(), version))
		}
		require.Zero(t, s.Totals().Dropped.Failed, "the engine still holds the group back")
		time.Sleep(time.Minute)
		assert.Equal(t, float64(broken.count()), take(t, s, 1).Metrics["dropped/failed"])
	})
}

func TestAGroupThatTheTrainerCouldNotTrainCountsAsFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, newModel(), t.TempDir(), 0)
		step := Trained{Version: new(3), Trained: []string{
			`{"format": 1, "source": "a", "version": 2}`,
			`{"format": 1, "source": "b", "version": 0, "failed": true}`,
		}}
		got, err := s.RecordStep(t.Context(), step)
		require.NoError(t, err)
		assert.Subset(t, got, map[string]float64{"groups": 2, "dropped/failed": 1, "a/dropped/failed": 0, "b/dropped/failed": 1})
		assert.Equal(t, Dropped{Failed: 1}, s.Totals().Dropped)
		assert.Equal(t, map[int]int{1: 1}, s.Totals().Staleness)
	})
}

func TestTheTotalsAddUpTheSteps(t *testing.T) {
	for _, staleness := range []int{0, 1, 2} {
		t.Run(fmt.Sprint(staleness), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, broken := startBrokenOnce(t, staleness)
				sums := map[string]float64{}
				const steps = 12
				for step := range steps {
					if step == steps-1 {
						time.Sleep(time.Minute + engine.RestTime) // the engine rests, and writes what it holds back
					}
					for name, value := range take(t, s, 4).Metrics {
						sums[name] += value
					}
					require.NoError(t, s.UpdateWeights(t.Context(), t.TempDir(), rollout.PolicyVersion(strconv.Itoa(step+1))))
				}
				require.Equal(t, 4, broken.count())
				assert.Equal(t, 4.0, sums["dropped/failed"])

				totals := s.Totals()
				assert.Equal(t, 4, totals.Dropped.Failed)
				assert.Equal(t, steps, totals.Steps)
				assert.Equal(t, steps, totals.Updates)
				assert.InDelta(t, sums["wait_s"], totals.Waited, 1e-9)
				groups, sum := 0, 0
				for stale, n := range totals.Staleness {
					groups += n
					sum += stale * n
				}
				assert.Equal(t, 4*steps, groups)
				assert.InDelta(t, 4*sums["staleness/mean"], sum, 1e-9)
			})
		})
	}
}

func TestTotalsShowTheDropsOfABatchThatDoesNotFill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stop := trainWith(t, &badRows{count: 12})
		ctx, cancel := context.WithTimeout(t.Context(), 3*engine.RestTime)
		defer cancel()
		_, err := s.Batch(ctx, 4)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		assert.Zero(t, s.Totals().Steps)
		assert.Positive(t, s.Totals().Dropped.Failed)
		require.NoError(t, stop())
	})
}

func TestARollbackKeepsTheTotals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, newModel(), t.TempDir(), 0)
		require.NoError(t, s.Ready(t.Context()))
		state, err := s.State()
		require.NoError(t, err)
		take(t, s, 2)
		s.change(func() { s.dropped.stale = 3 })
		require.NoError(t, s.Restore(t.Context(), state))
		assert.Equal(t, 1, s.Totals().Steps)
		assert.Equal(t, Dropped{Stale: 3}, s.Totals().Dropped)
	})
}
