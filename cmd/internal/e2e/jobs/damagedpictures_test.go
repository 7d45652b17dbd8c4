package jobs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture"
)

func TestAResumedRunReplacesACutPicture(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	file, dir := g.job(galleryGroup), newDir(t)
	want := g.ran(file, newDir(t)).Verified.Digest
	g.stopped(file, dir, 2)
	require.NoError(t, os.Truncate(filepath.Join(dir, picture.Folder, g.picture(0).SHA256), 20))
	require.Equal(t, want, g.ran(file, dir, "--resume").Verified.Digest)
}

func TestTheRemedyForALostPictureWorks(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	g.playOnce = true
	file, dir := g.job(galleryGroup), newDir(t)
	want := g.ran(file, dir).Verified.Digest
	pictures := samplesIn(t, dir)[0].Pictures
	require.NoError(t, os.Remove(filepath.Join(dir, picture.Folder, pictures[0].SHA256)))
	require.NoError(t, os.Truncate(filepath.Join(dir, picture.Folder, pictures[1].SHA256), 20))
	for _, args := range [][]string{
		{"verify", dir},
		{"export", dir, "--out", filepath.Join(t.TempDir(), "export.jsonl")},
		{"run", file, "--out", dir, "--resume"},
	} {
		code, out, errs := g.focus(t.Context(), args...)
		require.NotEqual(t, cmd.ExitDone, code, args)
		require.Contains(t, out+errs, picture.Remedy, args)
	}
	require.Equal(t, want, g.ran(file, newDir(t), "--reuse", dir).Verified.Digest)
}
