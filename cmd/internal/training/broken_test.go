package training

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// badRows is a reward that breaks for the first tasks of the source "small".
type badRows struct {
	count int
	mu    sync.Mutex
	seen  []rollout.TaskID
}

func (b *badRows) score(_ context.Context, samples []reward.Sample) []reward.Score {
	b.mu.Lock()
	defer b.mu.Unlock()
	task := samples[0].Task
	if task.Source == "small" && len(b.seen) < b.count && !slices.Contains(b.seen, task.ID) {
		b.seen = append(b.seen, task.ID)
	}
	score := reward.Score{Value: new(1.0)}
	if task.Source == "small" && slices.Contains(b.seen, task.ID) {
		score = reward.Score{Failure: blame.Failure(blame.Infrastructure, "raised", errors.New("bad row"))}
	}
	return slices.Repeat([]reward.Score{score}, len(samples))
}

// trainWith starts a training in which a batch of four has one group of "small". stop returns the error of the run.
func trainWith(t *testing.T, bad *badRows, set ...string) (s *Session, stop func() error) {
	r := registry(newModel())
	config.Register(&r.Rewards, "fragile", "", func(job.Deps, struct{}) (job.Reward, error) {
		return job.Reward{Weight: 1, Name: "fragile", Score: bad.score}, nil
	})
	p, err := job.Parse(r, "job.yaml", []byte(`{env: calculator, warnings: {env-reward-unused: ignore}, policy: model, search: group, reward: fragile,
mix: [{name: large, weight: 3, tasks: {count: 36}}, {name: small, weight: 1, tasks: {count: 12}}]}`), set)
	require.NoError(t, err)
	s = New(Config{Version: "0"})
	p.Mode = job.Trainer{Driver: s}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	options := job.Options{Out: t.TempDir(), Resume: true, Stop: ctx.Done()}
	running.Go(func() {
		_, err = p.Run(ctx, options)
		s.End(err)
	})
	t.Cleanup(running.Wait)
	return s, func() error {
		cancel()
		running.Wait()
		return err
	}
}

func TestTheFirstRowsOfASourceAreReplacedIfTheyAreBad(t *testing.T) {
	for _, set := range [][]string{nil, {"run.concurrency=2"}, {"run.concurrency=1"}} {
		for _, count := range slowtest.Size(t, []int{3}, []int{1, 3}) {
			synctest.Test(t, func(t *testing.T) {
				s, stop := trainWith(t, &badRows{count: count}, set...)
				want := map[string]float64{"sources/small/groups": 1, "dropped/failed": float64(count)}
				require.Subset(t, take(t, s, 4).Metrics, want, "%v", set)
				require.NoError(t, stop())
			})
		}
	}
}

func TestATrainerCanStopAfterABadRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bad := &badRows{count: 12}
		s, stop := trainWith(t, bad)
		ctx, cancel := context.WithTimeout(t.Context(), 3*engine.RestTime)
		defer cancel()
		_, err := s.Batch(ctx, 4)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NoError(t, stop())
		require.NotEmpty(t, bad.seen)
	})
}

func TestASourceWhoseRewardAlwaysBreaksEndsATraining(t *testing.T) {
	for _, set := range [][]string{nil, {"run.concurrency=1"}} {
		synctest.Test(t, func(t *testing.T) {
			bad := &badRows{count: 12}
			s, stop := trainWith(t, bad, set...)
			_, err := s.Batch(t.Context(), 4)
			require.ErrorContains(t, err, "bad row")
			require.ErrorAs(t, stop(), new(*engine.GaveUpError))
			require.Len(t, bad.seen, 4)
		})
	}
}
