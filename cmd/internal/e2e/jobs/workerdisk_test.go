package jobs

import (
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/internal/turn/picture"
	"focus/rollout"
)

func TestAWorkerDeletesThePicturesOfFinishedTasks(t *testing.T) {
	slowtest.Mark(t)
	const lease = 2 * time.Second
	g := newGallery(t)
	file := jobFile(t, "name: gallery\nenv: gallery\ntasks: {count: 30}\nrun: {concurrency: 1}\n"+galleryGroup+"\npolicy: "+g.section(g.server, ""))
	folder := t.TempDir()
	want := g.ran(file, newDir(t)).Verified.Digest

	var before []string
	hasDeleted := false
	g.onRequest(func(string, *fake.Request) []rollout.TokenID {
		if hasDeleted {
			return nil
		}
		// A worker keeps files for some leases, so the server is slow until the first one is gone.
		<-time.After(lease / 8)
		runtime.GC()
		now, _ := filepath.Glob(filepath.Join(folder, "*", picture.Folder, "[0-9a-f]*"))
		hasDeleted = slices.ContainsFunc(before, func(path string) bool { return !slices.Contains(now, path) })
		before = now
		return nil
	})
	got, err := g.withWorkerIn(folder, lease, file, newDir(t), job.Options{})
	require.NoError(t, err)
	assert.Equal(t, want, got.Verified.Digest)
	g.requests() // its lock orders the write to hasDeleted before the read
	assert.True(t, hasDeleted)
}
