package job

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/policy/scripted"
	"focus/rollout"
)

// guessSlowly needs a second for each reply.
func guessSlowly(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	select {
	case <-time.After(time.Second):
		return guess(ctx, c)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

var manyTasks = []string{"tasks.count=40", "run.concurrency=6"}

// interrupted makes a run that has ended in the middle of its tasks. It returns the number of its replies.
func interrupted(t *testing.T, dir string) int64 {
	ctx, cancel := context.WithTimeout(t.Context(), 15500*time.Millisecond)
	defer cancel()
	var replies atomic.Int64
	counted := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		ids, err := guessSlowly(ctx, c)
		if err == nil {
			replies.Add(1)
		}
		return ids, err
	}
	sum, _ := open(t, counted, job, manyTasks...).Run(ctx, Options{Out: dir})
	require.True(t, sum.Stopped)
	require.Positive(t, sum.Groups)
	return replies.Load()
}

func flipBit(t *testing.T, path string, at int64) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data[at] ^= 1
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

func TestAResumeReadsOnlyTheRepliesOfUnwrittenTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want, err := open(t, guess, job, manyTasks...).Run(t.Context(), Options{Out: t.TempDir()})
		require.NoError(t, err)
		dir := t.TempDir()
		before := interrupted(t, dir)
		log := filepath.Join(dir, rundir.RepliesName, "000000.log")
		info, err := os.Stat(log)
		require.NoError(t, err)
		require.Greater(t, rundir.ReadBookmark(dir).Offset, info.Size()/2)
		flipBit(t, log, info.Size()/4) // a reader of the whole log would lose all that follows

		got, err := open(t, guess, job, manyTasks...).Run(t.Context(), Options{Out: dir, Resume: true})
		require.NoError(t, err)
		require.Equal(t, want.Verified.Digest, got.Verified.Digest)
		require.Positive(t, got.Replies.Replayed)
		require.Equal(t, want.Replies.Asked, before+got.Replies.Asked, "no reply is asked for twice")
		require.Equal(t, 1, rundir.ReadBookmark(dir).File, "the written tasks of the first life hold the bookmark no more")
	})
}

func TestDamageInOldSamplesFailsAResumedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		interrupted(t, dir)
		flipBit(t, filepath.Join(dir, "shards/samples-000000.arrows"), 5000)
		_, err := open(t, guess, job, manyTasks...).Run(t.Context(), Options{Out: dir, Resume: true})
		require.ErrorIs(t, err, dataset.ErrDamaged)
		require.ErrorContains(t, err, "samples-000000.arrows")
	})
}

// smallDisk reports so many free bytes, and takes any number.
type smallDisk struct {
	*fullDisk
	free int64
}

func (d smallDisk) Free() int64 { return d.free }

func TestARunWarnsEarlyOfADiskThatIsTooSmall(t *testing.T) {
	for free, warns := range map[int64]bool{50_000: true, 50_000_000: false} {
		synctest.Test(t, func(t *testing.T) {
			l := open(t, guessSlowly, job, manyTasks...)
			disk := smallDisk{new(fullDisk), free}
			disk.left.Store(math.MaxInt64)
			l.store.disk = disk
			began := time.Now()
			l.Plan.Warnings.Listen(func(w notice.Warning) {
				if w.Code == notice.DiskFills && time.Since(began) > 10*time.Second {
					t.Errorf("late, after %s: %s", time.Since(began), w.Text)
				}
			})
			sum, err := l.Run(t.Context(), Options{Out: t.TempDir()})
			require.NoError(t, err)
			require.Equal(t, warns, slices.ContainsFunc(sum.Notices, func(w notice.Warning) bool { return w.Code == notice.DiskFills }), free)
		})
	}
}

func TestTheFreeBytesOfARealDiskAreKnown(t *testing.T) {
	free, known := new(runStore).freeBytes(t.TempDir())
	require.True(t, known)
	require.Positive(t, free)
}
