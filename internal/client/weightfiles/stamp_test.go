package weightfiles

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// writeAt changes a file, and gives it the time that all files of these tests have.
func writeAt(t testing.TB, path string, at int64, text string) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o644)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte(text), at)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.NoError(t, os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
}

func TestAStampShowsOtherWeights(t *testing.T) {
	const size = 8 << 20
	for name, c := range map[string]struct {
		change func(t *testing.T, dir string)
		want   error
	}{
		"another mode": {func(t *testing.T, dir string) { require.NoError(t, os.Chmod(dir+"/large.safetensors", 0o664)) }, nil},
		"the optimizer and the job's state are saved later": {func(t *testing.T, dir string) {
			writeAt(t, dir+"/optimizer.pt", 0, "x")
			writeAt(t, dir+"/focus.json", 0, "{}")
		}, nil},
		"a later time": {func(t *testing.T, dir string) {
			require.NoError(t, os.Chtimes(dir+"/large.safetensors", time.Time{}, time.Unix(1e9, 1e6)))
		}, ErrChanged},
		"one byte of a small file, at the same time": {func(t *testing.T, dir string) { writeAt(t, dir+"/small.safetensors", 777, "x") }, ErrChanged},
		"the end of a large file, at the same time":  {func(t *testing.T, dir string) { writeAt(t, dir+"/large.safetensors", size-1, "x") }, ErrChanged},
		"another alpha of an adapter":                {func(t *testing.T, dir string) { writeAt(t, dir+"/adapter_config.json", 0, "9") }, ErrChanged},
		"one more shard":                             {func(t *testing.T, dir string) { writeAt(t, dir+"/more.safetensors", 0, "x") }, ErrChanged},
		"the folder is gone":                         {func(t *testing.T, dir string) { require.NoError(t, os.RemoveAll(dir)) }, ErrChanged},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeAt(t, dir+"/large.safetensors", size-1, "a")
			writeAt(t, dir+"/small.safetensors", 1<<20, "a")
			writeAt(t, dir+"/adapter_config.json", 0, "8")
			stamp := StampOf(dir)
			c.change(t, dir)
			require.ErrorIs(t, stamp.Check(dir), c.want)
		})
	}
}

func TestTheStampOfAnAdapterShowsAnotherBaseModel(t *testing.T) {
	dir, base := t.TempDir(), t.TempDir()
	writeAt(t, filepath.Join(dir, AdapterWeights), 0, "update")
	writeAt(t, filepath.Join(dir, AdapterConfig), 0, `{"base_model_name_or_path": "`+base+`"}`)
	withoutBase := StampOf(dir)
	writeAt(t, filepath.Join(base, Single), 0, "weights")
	stamp := StampOf(dir)
	require.NoError(t, stamp.Check(dir))
	writeAt(t, filepath.Join(base, Single), 0, "W")
	require.ErrorIs(t, stamp.Check(dir), ErrChanged)
	require.NoError(t, withoutBase.Check(dir), "earlier releases have stored such stamps")
}

func TestTheStampOfAnEarlierReleaseStillHolds(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, Single)
	writeAt(t, path, 0, "weights")
	const released Stamp = "9815d6ad98af1cf5"
	require.NoError(t, released.Check(dir))
	require.NoError(t, os.Chtimes(path, time.Time{}, time.Unix(2e9, 0)))
	require.ErrorIs(t, released.Check(dir), ErrChanged)
	require.ErrorIs(t, Stamp("").Check(t.TempDir()), ErrChanged)
}

// BenchmarkStampOf100GB has 20 sparse files, so it measures no disk.
func BenchmarkStampOf100GB(b *testing.B) {
	dir := b.TempDir()
	for shard := range 20 {
		writeAt(b, filepath.Join(dir, string(rune('a'+shard))+".safetensors"), 5e9, "x")
	}
	for b.Loop() {
		StampOf(dir)
	}
}
