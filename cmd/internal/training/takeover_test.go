package training

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/policy"
)

func TestAnOlderTrainingStopsBeforeItChangesAnything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, dir := t.Context(), t.TempDir()
		m := newModel()
		var guards []func() error
		m.more = func(can *policy.Abilities) {
			backendtest.Override(can).GuardUpdates = func(check func() error) { guards = append(guards, check) }
		}
		older, p := New(Config{Version: "0"}), plan(t, m)
		p.Mode = job.Trainer{Driver: older}
		ended := make(chan error)
		go func() {
			_, err := p.Run(ctx, job.Options{Out: dir, Resume: true})
			ended <- err
		}()
		batch := take(t, older, 1)
		require.NoError(t, older.UpdateWeights(ctx, "weights", "1"))
		state, err := older.State()
		require.NoError(t, err)

		require.NoError(t, os.Remove(filepath.Join(dir, "LOCK"))) // the lock of another host is not seen
		newer, end := start(t, m, dir, 0)
		require.NoError(t, newer.UpdateWeights(ctx, "weights", "7"))

		// No time has passed, so the older job has not yet looked at its claim by itself.
		require.ErrorIs(t, older.UpdateWeights(ctx, "weights", "2"), rundir.ErrTakenOver)
		require.ErrorIs(t, older.Pause(ctx), rundir.ErrTakenOver)
		require.ErrorIs(t, older.Restore(ctx, state), rundir.ErrTakenOver)
		require.ErrorIs(t, older.record(batch.Step), rundir.ErrTakenOver)
		require.ErrorIs(t, older.RecordEvaluation(rundir.Evaluation{}), rundir.ErrTakenOver)
		require.ErrorIs(t, older.WithEvaluationFolder(func(string) error { return nil }), rundir.ErrTakenOver)
		require.ErrorIs(t, <-ended, rundir.ErrTakenOver)

		require.Equal(t, 7, new(delivered).add(t, take(t, newer, 1))[0])
		require.ErrorIs(t, guards[0](), rundir.ErrTakenOver, "an update can outlast its job")
		require.NoError(t, guards[1]())
		end()
		require.NoError(t, guards[1](), "an update without a rival may finish")
	})
}
