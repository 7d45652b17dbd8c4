package server

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"focus/internal/fault/blame"
	"focus/policy"
)

// pictureCache records whether a server may still have images that older weights have encoded. SGLang finds an encoded
// image by its pixels alone, whatever the cache salt is, so new weights would see it through the old vision encoder.
type pictureCache struct {
	// updates counts the updates after which the cache must be emptied. emptied is the value that updates had when the
	// cache was last emptied.
	updates, emptied atomic.Int64
	emptying         singleflight.Group
}

func (c *pictureCache) stale() bool { return c.emptied.Load() < c.updates.Load() }

// idleLimit is how long the policy waits for a busy server to end its requests. Only an idle server empties its cache
// of encoded images.
const idleLimit = time.Minute

// pictureFlusher makes servers drop the images that older weights have encoded. Each replica keeps its own
// [pictureCache].
type pictureFlusher struct {
	fleet      *fleet
	background *background
	// adminKeyEnv names the environment variable that has the servers' admin key.
	adminKeyEnv string
}

// flushAll marks the encoded images of the policy's own servers as stale, and asks each server to drop them. It keeps
// asking a busy server for the time of patience.
func (pf *pictureFlusher) flushAll(patience time.Duration) {
	var group sync.WaitGroup
	for _, r := range slices.DeleteFunc(pf.fleet.ownParticipants(), pf.fleet.isDown) {
		if r.probeResult.Load().id.Dialect.DropPictures == nil {
			continue
		}
		r.pictureCache.updates.Add(1)
		group.Go(func() { _ = pf.emptyPictureCache(r, patience) }) // the next request with an image reports a failure
	}
	group.Wait()
}

// awaitFreshPictures returns nil when a replica has no image left that older weights have encoded. It asks the replica
// to drop such images, and fails if the replica does not.
func (pf *pictureFlusher) awaitFreshPictures(ctx context.Context, r *replica) error {
	for r.pictureCache.stale() {
		emptied := r.pictureCache.emptying.DoChan("", func() (any, error) { return nil, pf.emptyPictureCache(r, idleLimit) })
		select {
		case <-ctx.Done():
			return ctx.Err()
		case result := <-emptied:
			if result.Err != nil {
				return explainKeptPictures(r, result.Err)
			}
		}
	}
	return nil
}

// emptyPictureCache asks a replica to drop its encoded images. While the replica is busy, it asks again each second,
// for at most the time of patience.
func (pf *pictureFlusher) emptyPictureCache(r *replica, patience time.Duration) error {
	drop := r.probeResult.Load().id.Dialect.DropPictures
	for limit := time.Now().Add(patience); ; {
		updates := r.pictureCache.updates.Load()
		ctx, cancel := context.WithTimeout(pf.background.ctx, answerTimeout)
		err := drop(ctx, r.conn.WithKey(os.Getenv(pf.adminKeyEnv)))
		cancel()
		if err == nil {
			r.pictureCache.emptied.Store(updates)
			return nil
		}
		isBusy := statusOf(err) == http.StatusBadRequest
		if !isBusy || !time.Now().Before(limit) || sleep(pf.background.ctx, time.Second) != nil {
			return err
		}
	}
}

// explainKeptPictures returns an error that stops the job if a server has refused to drop its encoded images. It
// returns any other error as it is, so that the request is tried again.
func explainKeptPictures(r *replica, err error) error {
	if status := statusOf(err); status < http.StatusBadRequest || status >= http.StatusInternalServerError {
		return err
	}
	return blame.Mark(blame.Job, fmt.Errorf("server %s may keep images that older weights have encoded, and refuses /flush_cache (%s): "+
		"the server must be idle at an update, and its admin key must be in policy.admin_key_env", r.conn.Name, err.Error()))
}

// inheritPictureCaches tells a worker which servers have kept their encoded images at the owner's last update. They
// get no request with an image until they have dropped them.
func (pf *pictureFlusher) inheritPictureCaches(t *policy.Training) {
	for _, r := range pf.fleet.all() {
		if slices.Contains(t.KeepPictures, r.conn.Name) && r.probeResult.Load().id.Dialect.DropPictures != nil {
			r.pictureCache.updates.Add(1)
		}
	}
}
