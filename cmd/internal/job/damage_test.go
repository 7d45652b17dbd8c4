package job

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

// Wherever the log of a run is cut, and whichever of its bytes is wrong, the resumed run is the whole run.
func TestEveryDamageOfALogIsResumed(t *testing.T) {
	slowtest.Mark(t)
	set := []string{"tasks.count=1", "search.size=2", "agent.max_steps=2"}
	whole := filepath.Join(t.TempDir(), "whole")
	want, err := open(t, guess, job, set...).Run(t.Context(), Options{Out: whole})
	require.NoError(t, err)
	about, err := os.ReadFile(filepath.Join(whole, rundir.RunName))
	require.NoError(t, err)
	log, err := os.ReadFile(filepath.Join(whole, rundir.RepliesName, "000000.log"))
	require.NoError(t, err)

	l := open(t, guess, job, set...)
	l.store.disk = new(fullDisk)
	dir := filepath.Join(t.TempDir(), "run")
	asked := func(log []byte, what string, at int) int64 {
		// The process died before the first manifest, so the whole run depends on the log.
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.MkdirAll(filepath.Join(dir, rundir.RepliesName), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, rundir.RunName), about, 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, rundir.RepliesName, "000000.log"), log, 0o600))
		l.store.disk.(*fullDisk).left.Store(math.MaxInt64)
		l.Plan.Warnings = notice.New(l.Plan.Config.Warnings) // or each run would store those of all before it
		got, err := l.Run(t.Context(), Options{Out: dir, Resume: true})
		require.NoError(t, err, "%s %d", what, at)
		require.Equal(t, want.Verified.Digest, got.Verified.Digest, "%s %d", what, at)
		require.Equal(t, want.Replies.Asked, got.Replies.Asked+got.Replies.Replayed, "%s %d", what, at)
		return got.Replies.Asked
	}
	require.Zero(t, asked(log, "whole", 0))
	for at := 0; at < len(log); at += slowtest.Sample(7, 1) {
		require.Positive(t, asked(log[:at], "cut at", at))
		flipped := bytes.Clone(log)
		flipped[at] ^= 0xff
		require.Positive(t, asked(flipped, "flipped byte", at))
	}
}
