package training

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

func version(n int) rollout.PolicyVersion { return rollout.PolicyVersion(strconv.Itoa(n)) }

// runInBubble runs a subtest with virtual time.
func runInBubble(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// Two ranks take batches while rollouts of several turns go on across updates and pauses.
func TestEachTaskComesOnceAndNoTokenIsTooOld(t *testing.T) {
	for limit := range 3 {
		runInBubble(t, "max staleness "+strconv.Itoa(limit), func(t *testing.T) {
			m := newModel()
			s, _ := start(t, m, t.TempDir(), limit)
			var all delivered
			oldest := 0
			for step := range 6 {
				var ranks sync.WaitGroup
				var batches [2]*Batch
				for i := range batches {
					ranks.Go(func() {
						var err error
						batches[i], err = s.Batch(t.Context(), 2)
						assert.NoError(t, err)
					})
				}
				ranks.Wait()
				oldest = max(oldest, step-slices.Min(all.add(t, batches[:]...)))
				time.Sleep(time.Second)
				if step%2 == 0 {
					require.NoError(t, s.UpdateWeights(t.Context(), "weights", version(step+1)))
					continue
				}
				require.NoError(t, s.Pause(t.Context()))
				before := m.replies.Load()
				time.Sleep(10 * time.Second)
				require.Equal(t, before, m.replies.Load(), "the model has worked in a pause")
				require.NoError(t, s.Resume(Moved{Version: version(step + 1)}))
			}
			require.Equal(t, limit, oldest)
			require.Len(t, all, 24)
			_, err := s.Batch(t.Context(), 1)
			require.ErrorIs(t, err, ErrNoTasksLeft)
		})
	}
}

func TestNothingComesFromWeightsThatWereRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		dir := t.TempDir()
		ctx := t.Context()
		s, end := start(t, m, dir, 2)
		var kept delivered
		kept.add(t, take(t, s, 4))
		require.NoError(t, s.UpdateWeights(ctx, "weights", "1"))
		state, err := s.State()
		require.NoError(t, err)
		for _, process := range []string{"the same", "another"} {
			take(t, s, 4)
			require.NoError(t, s.UpdateWeights(ctx, "weights", "2"))
			time.Sleep(2 * time.Second)
			if process == "another" {
				end()
				s, _ = start(t, m, dir, 2)
			}
			require.NoError(t, s.Restore(ctx, state))
			_, err = s.Batch(ctx, 1)
			require.ErrorIs(t, err, errUnknown)
			require.NoError(t, s.UpdateWeights(ctx, "weights", "1"))
			all := slices.Clone(kept)
			require.Equal(t, []int{1}, slices.Compact(all.add(t, take(t, s, 20))), process)
			require.NoError(t, s.Restore(ctx, state))
		}
	})
}

// The weights of the checkpoint get a new name, so their version does not tell where the training went back to.
func TestTheRunKnowsWhatWasRolledBack(t *testing.T) {
	for _, wait := range []time.Duration{0, time.Minute} { // the groups ahead still play, or have finished
		runInBubble(t, "after "+wait.String(), func(t *testing.T) {
			dir, ctx := t.TempDir(), t.Context()
			s, _ := start(t, newModel(), dir, 1)
			kept := take(t, s, 2)
			require.NoError(t, s.UpdateWeights(ctx, "weights", "1"))
			state, err := s.State()
			require.NoError(t, err)
			undone := take(t, s, 2)
			require.NoError(t, s.UpdateWeights(ctx, "weights", "2"))
			time.Sleep(wait)
			synctest.Wait()
			require.NoError(t, s.Restore(ctx, state))
			require.NoError(t, s.UpdateWeights(ctx, "weights", "1-again"))
			time.Sleep(time.Minute)
			again := take(t, s, 2)
			require.Zero(t, again.Metrics["dropped/stale"])
			require.NotEmpty(t, again.Dropped)

			want := map[rollout.TreeID]dataset.Use{}
			for b, use := range map[*Batch]dataset.Use{kept: {Step: 1}, undone: {Step: 2, RolledBack: true}, again: {Step: 2}} {
				for _, tree := range b.Taken {
					want[tree] = use
				}
			}
			for tree := range again.Dropped {
				want[tree] = dataset.Use{RolledBack: true}
			}
			training, err := rundir.ReadTraining(dir, rundir.Training{})
			require.NoError(t, err)
			require.Equal(t, want, training.Uses)
		})
	}
}

func TestCallsEndAndLoseNoGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		s, end := start(t, m, t.TempDir(), 1)
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := s.Batch(soon, 8)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		m.failure = errors.New("out of memory")
		require.ErrorIs(t, s.UpdateWeights(t.Context(), "weights", "9"), m.failure)
		time.Sleep(5 * time.Second)
		m.failure = nil
		require.NoError(t, s.UpdateWeights(t.Context(), "weights", "1"))
		lost := take(t, s, 1).Lost
		lost()
		lost()
		state, err := s.State()
		require.NoError(t, err)
		require.Len(t, state.Pending, state.Position)
		require.NotContains(t, new(delivered).add(t, take(t, s, 24)), 9)

		require.NoError(t, s.Pause(t.Context()))
		time.AfterFunc(time.Second, end)
		_, err = s.Batch(t.Context(), 1)
		require.ErrorIs(t, err, ErrEnded)
	})
}

func TestTheRunStaysBelowItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, end := start(t, newModel(), dir, 0, "output.max_mib=1", "tasks.count=100")
		for step := range 50 {
			take(t, s, 1)
			synctest.Wait()
			require.LessOrEqual(t, sizeOf(t, dir), int64(1<<20), "step %d", step)
		}
		end()
		report, err := dataset.Verify(dir)
		require.NoError(t, err)
		require.True(t, report.OK() && report.Deleted > 0, "%+v", report)
		training, err := rundir.ReadTraining(dir, rundir.Training{})
		require.NoError(t, err)
		require.Less(t, len(training.Steps), 50, "only the newer steps stay")
		steps, err := os.Stat(dir + "/steps.jsonl")
		require.NoError(t, err)
		oneLine := steps.Size() / int64(len(training.Steps))
		require.Greater(t, steps.Size()+oneLine, int64(1<<20/64/2), "at least half of the file's share is used")
		_, err = job.PlanReplay(registry(nil), dir)
		require.ErrorContains(t, err, "keeps no log of replies")
		_, err = plan(t, nil, "output.max_mib=1").Run(t.Context(), job.Options{Out: t.TempDir()})
		require.ErrorContains(t, err, "output.max_mib")
	})
}

func sizeOf(t *testing.T, dir string) (size int64) {
	for _, pattern := range []string{"*.*", "*/*"} {
		names, err := fs.Glob(os.DirFS(dir), pattern)
		require.NoError(t, err)
		for _, name := range names {
			info, err := fs.Stat(os.DirFS(dir), name)
			require.NoError(t, err)
			size += info.Size()
		}
	}
	return size
}
