package jobs

import (
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/bench/fake"
	"focus/cmd/internal/run/job"
	"focus/internal/picture"
	"focus/internal/slowtest"
	"focus/rollout"
)

func TestAWorkerDeletesThePicturesOfFinishedTasks(t *testing.T) {
	slowtest.Mark(t)
	g := newGallery(t)
	file, folder := g.job(galleryGroup+"\nrun: {concurrency: 1}"), t.TempDir()
	want := g.ran(file, newDir(t)).Verified.Digest
	stored := func() (hashes []string) {
		paths, _ := filepath.Glob(filepath.Join(folder, "*", picture.Folder, "*"))
		for _, path := range paths {
			hashes = append(hashes, filepath.Base(path))
		}
		return hashes
	}
	// The worker keeps the first task for its checks. The second task waits at its first request.
	ofTasks := []string{g.picture(0).SHA256, g.picture(1).SHA256}
	most := 0
	awaitDeletion := sync.OnceFunc(func() {
		most = len(stored())
		assert.EventuallyWithT(t, func(c *assert.CollectT) {
			runtime.GC()
			assert.ElementsMatch(c, ofTasks, stored())
		}, 5*time.Minute, 500*time.Millisecond)
	})
	g.onRequest(func(_ string, r *fake.Request) []rollout.TokenID {
		if r.Pictures[0].SHA256 == ofTasks[1] {
			awaitDeletion()
		}
		return nil
	})
	got, err := g.withWorkerIn(folder, 2*time.Second, file, newDir(t), job.Options{})
	require.NoError(t, err)
	assert.Equal(t, want, got.Verified.Digest)
	g.requests() // its lock orders the write to most before the read
	assert.Greater(t, most, len(ofTasks))
}
