package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"focus/internal/blame"
	"focus/policy"
)

// pictureCache is what is known about the encoded pictures of a server. SGLang keeps one by its pixels alone,
// whatever the cache salt is, so new weights would see it through the old vision tower.
type pictureCache struct {
	// updates counts the updates after which the cache must be emptied. emptied is that count when it last was.
	updates, emptied atomic.Int64
	emptying         singleflight.Group
}

func (c *pictureCache) stale() bool { return c.emptied.Load() < c.updates.Load() }

// idleLimit is how long a busy server gets to end its requests. Only an idle one empties its cache.
const idleLimit = time.Minute

// dropEncodedPictures is for weights that a trainer has loaded. A server that keeps its pictures gets no request with
// one until it has dropped them; see [Policy.awaitFreshPictures].
func (p *Policy) dropEncodedPictures() {
	// The server can have pictures that this process has not sent: those of a worker, or of an earlier run. So only a
	// job that wants to keep its KV cache across updates waits for its first picture. With a salt, nothing is lost.
	hasPictures := p.pictures.proven.Load()
	if p.pictures.mark == nil || !hasPictures && !p.cfg.CacheSalt {
		return
	}
	patience := time.Duration(0) // a job that may never have a picture does not wait
	if hasPictures {
		patience = idleLimit
	}
	var group sync.WaitGroup
	for _, r := range slices.DeleteFunc(p.ownReplicas(), p.isDown) {
		if r.probeResult.Load().id.Dialect.DropPictures == nil {
			continue
		}
		r.pictureCache.updates.Add(1)
		group.Go(func() { _ = p.emptyPictureCache(r, patience) }) // the next request with a picture reports it
	}
	group.Wait()
}

// awaitFreshPictures returns nil only if r has no picture that older weights have encoded.
func (p *Policy) awaitFreshPictures(ctx context.Context, r *replica) error {
	for r.pictureCache.stale() {
		emptied := r.pictureCache.emptying.DoChan("", func() (any, error) { return nil, p.emptyPictureCache(r, idleLimit) })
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

// emptyPictureCache asks r to drop its encoded pictures. While r is busy, it asks again for so long.
func (p *Policy) emptyPictureCache(r *replica, patience time.Duration) error {
	drop := r.probeResult.Load().id.Dialect.DropPictures
	for limit := time.Now().Add(patience); ; {
		updates := r.pictureCache.updates.Load()
		ctx, cancel := context.WithTimeout(p.life, answerTimeout)
		err := drop(ctx, r.conn.WithKey(os.Getenv(p.cfg.AdminKeyEnv)))
		cancel()
		if err == nil {
			r.pictureCache.emptied.Store(updates)
			return nil
		}
		isBusy := statusOf(err) == http.StatusBadRequest
		if !isBusy || !time.Now().Before(limit) || sleep(p.life, time.Second) != nil {
			return err
		}
	}
}

// explainKeptPictures lets a refusal stop the job. Any other failure is tried again, like that of a request.
func explainKeptPictures(r *replica, err error) error {
	if status := statusOf(err); status < http.StatusBadRequest || status >= http.StatusInternalServerError {
		return err
	}
	return blame.Mark(blame.Job, fmt.Errorf("server %s may keep images that older weights have encoded, and refuses /flush_cache (%s): "+
		"the server must be idle at an update, and its admin key must be in policy.admin_key_env", r.conn.Name, err.Error()))
}

// statusOf returns 0 for an error that is no answer of a server.
func statusOf(err error) int {
	if e, ok := errors.AsType[*policy.Error](err); ok {
		return e.Status
	}
	return 0
}

// inheritPictureCaches marks the servers that have kept their pictures at the last update of an owner.
func (p *Policy) inheritPictureCaches(t *policy.Training) {
	for _, r := range p.all() {
		if slices.Contains(t.KeepPictures, r.conn.Name) && r.probeResult.Load().id.Dialect.DropPictures != nil {
			r.pictureCache.updates.Add(1)
		}
	}
}
