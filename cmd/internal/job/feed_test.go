package job

import (
	"context"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// failingDisk loses all rows but the first.
type failingDisk struct{ TaskSet }

func (f failingDisk) Task(i int) (rollout.Task, error) {
	if i > 0 {
		return rollout.Task{}, syscall.EIO
	}
	return f.TaskSet.Task(i)
}

func TestAFailingDiskIsNoBadRow(t *testing.T) {
	for _, skip := range []string{"true", "false"} {
		l := opened(t, withReward(answering, new(calls).length), questions(t, "tested"), "tasks.skip_bad_rows="+skip)
		l.Sources[0].Tasks = failingDisk{l.Sources[0].Tasks}
		sum, err := l.Run(t.Context(), Options{Out: t.TempDir()})
		require.ErrorIs(t, err, syscall.EIO)
		require.NotErrorIs(t, err, ErrBadRow)
		require.Equal(t, []any{1, 0, true}, []any{sum.Groups, sum.Skipped, sum.Stopped})
	}
}

func TestAStopEndsTheWalkOverWrittenTasks(t *testing.T) {
	l := opened(t, withReward(answering, new(calls).length), questions(t, "tested"))
	log, err := l.store.openLog(t.TempDir())
	require.NoError(t, err)
	f := &feed{sources: l.Sources, schedule: l.Schedule, order: l.Schedule.Order(), left: l.Schedule.Planned, log: log, written: map[rollout.TreeID]bool{}}
	for task, err := range l.Schedule.Tasks() {
		require.NoError(t, err)
		f.written[l.Plan.seed().Tree(task)] = true
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = f.Next(ctx)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 2, f.left)
	require.NoError(t, log.Close())
}
