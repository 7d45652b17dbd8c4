package job

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/rundir"
)

func TestReplaceDeletesOnlyTheOldRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run [1]")
	play := func(o Options, set ...string) (Summary, error) {
		o.Out = dir
		return open(t, guess, job, set...).Run(t.Context(), o)
	}
	old, err := play(Options{Replace: true})
	require.NoError(t, err, "without a run in the folder it starts one")
	mine := []string{filepath.Join(dir, "notes.txt"), filepath.Join(dir, "manifest.json.old")}
	for _, name := range mine {
		require.NoError(t, os.WriteFile(name, []byte("mine"), 0o600))
	}

	_, err = play(Options{})
	require.ErrorIs(t, err, dataset.ErrHoldsRun)
	require.NoError(t, rundir.CheckReplace(dir))
	again, err := play(Options{Replace: true}, "seed=6", "tasks.count=2")
	require.NoError(t, err)
	require.Equal(t, 2, again.Groups)
	require.NotEqual(t, old.RunID, again.RunID)
	for _, name := range mine {
		require.FileExists(t, name)
	}
	require.Zero(t, again.Replies.Replayed, "the old replies are gone too")

	// A process that is killed while it deletes the old run can leave shards without a manifest.
	require.NoError(t, os.Remove(filepath.Join(dir, dataset.ManifestName)))
	_, err = play(Options{Resume: true}, "seed=6", "tasks.count=2")
	require.ErrorIs(t, err, rundir.ErrNoManifest)
	again, err = play(Options{Replace: true})
	require.NoError(t, err)

	held, err := rundir.Lock(dir)
	require.NoError(t, err)
	defer held.Close()
	require.ErrorContains(t, rundir.CheckReplace(dir), "another focus process is writing to it")
	_, err = play(Options{Replace: true})
	require.ErrorContains(t, err, "another focus process is writing to it")
	require.FileExists(t, filepath.Join(dir, "manifest.json"))
}

func TestReplaceRefusesWhatIsNoRun(t *testing.T) {
	for name, text := range map[string]string{
		"run.json": `{"name": "of another program"}`, "manifest.json": `{"version": 3}`,
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		require.ErrorContains(t, rundir.CheckReplace(dir), "it is not a run of focus, so nothing was deleted", name)
		_, err := open(t, guess, job).Run(t.Context(), Options{Out: dir, Replace: true})
		require.ErrorContains(t, err, "it is not a run of focus, so nothing was deleted", name)
		require.FileExists(t, file)
	}
}
