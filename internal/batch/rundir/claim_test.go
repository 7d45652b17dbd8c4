package rundir

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/rollout"
)

// The older process stands still with a file that is ready to be renamed, and goes on after the newer one has written.
func TestAnOlderClaimChangesNothing(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "rows")
	older, err := TakeOver(dir)
	require.NoError(t, err)
	unfinished, err := older.Create(path + ".tmp")
	require.NoError(t, err)
	require.NoError(t, older.Check())

	newer, err := TakeOver(dir)
	require.NoError(t, err)
	require.NoError(t, dataset.WriteFile(newer, path, []byte("first")))
	next, err := newer.Create(path + ".tmp")
	require.NoError(t, err)
	_, err = next.Write([]byte("newer"))
	require.NoError(t, err)
	require.NoError(t, next.Close())

	_, err = unfinished.Write([]byte("older"))
	require.NoError(t, err)
	require.NoError(t, unfinished.Close())
	_, createErr := older.Create(path)
	for name, err := range map[string]error{
		"check":              older.Check(),
		"rename":             older.Rename(path+".tmp", path),
		"create":             createErr,
		"write a small file": dataset.WriteFile(older, path, []byte("older")),
		"delete":             older.Remove(path),
		"delete a temporary": older.Remove(path + ".tmp"),
	} {
		require.ErrorIs(t, err, ErrTakenOver, name)
		require.NotErrorIs(t, err, fs.ErrNotExist, "%s: a caller would ignore it", name)
	}
	require.NoError(t, older.Close())
	requireText(t, path, "first")
	require.NoError(t, newer.Rename(path+".tmp", path))
	requireText(t, path, "newer")

	require.NoError(t, newer.Remove(path))
	require.ErrorIs(t, newer.Remove(path), fs.ErrNotExist)
	require.NoError(t, newer.Close())
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}

func requireText(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(got))
}

func TestALateStepOfAnOlderProcessRollsNothingBack(t *testing.T) {
	dir := t.TempDir()
	for _, s := range []Step{
		{Life: 0, Version: "0", Taken: []rollout.TreeID{"a"}},
		{Life: 2, Updates: 1, Version: "1", After: "a", Taken: []rollout.TreeID{"b"}},
		{Life: 0, Updates: 1, Version: "1", Taken: []rollout.TreeID{"late"}},
	} {
		require.NoError(t, s.AppendTo(dir, 0))
	}
	got, err := ReadTraining(dir, Training{})
	require.NoError(t, err)
	require.Equal(t, map[rollout.TreeID]dataset.Use{"a": {Step: 1}, "b": {Step: 2}}, got.Uses)
}

// An operator whose disk fills up may move shards/ to another one, and leave a link.
func TestAClaimWritesToAFolderOnAnotherDisk(t *testing.T) {
	dir := t.TempDir()
	other, err := os.MkdirTemp("/dev/shm", "focus-test-")
	if err != nil {
		t.Skip("this machine has no second file system")
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(other)) })
	require.NoError(t, os.Symlink(other, filepath.Join(dir, "shards")))
	path := filepath.Join(dir, "shards", "rows")
	older, err := TakeOver(dir)
	require.NoError(t, err)
	require.NoError(t, dataset.WriteFile(older, path, []byte("older")))
	requireText(t, path, "older")

	newer, err := TakeOver(dir)
	require.NoError(t, err)
	require.ErrorIs(t, older.Remove(path), ErrTakenOver)
	require.ErrorIs(t, dataset.WriteFile(older, path, []byte("late")), ErrTakenOver)
	requireText(t, path, "older")

	require.NoError(t, dataset.WriteFile(newer, path, []byte("newer")))
	requireText(t, path, "newer")
	require.NoError(t, newer.Remove(path))
	unfinished, err := newer.Create(path + ".tmp")
	require.NoError(t, err)
	require.NoError(t, unfinished.Close())
	require.NoError(t, newer.Remove(path+".tmp"))
	for _, folder := range []string{other, newer.own} {
		left, err := os.ReadDir(folder)
		require.NoError(t, err)
		require.Empty(t, left, folder)
	}
}
