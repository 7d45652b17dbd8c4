package server

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"focus/policy/internal/dialect"
)

const (
	// abortTimeout is the time limit of an abort request. Most servers already stop a request when its
	// connection closes; the abort request is for the others.
	abortTimeout = 2 * time.Second
	// maxAborts limits the connections for abort requests.
	maxAborts = 32
)

// aborter tells servers in the background to stop requests.
type aborter struct {
	background *background
	// adminKeyEnv names the environment variable that has the servers' admin key.
	adminKeyEnv string
	// slots has one element for each abort request that is running.
	slots chan struct{}
	// pending counts the abort requests that run or wait for a slot.
	pending atomic.Int32
}

func newAborter(background *background, adminKeyEnv string) *aborter {
	return &aborter{background: background, adminKeyEnv: adminKeyEnv, slots: make(chan struct{}, maxAborts)}
}

// abort tells a server in the background to stop one request, if the server has a route for that.
func (a *aborter) abort(r *replica, s *probeResult, id string) {
	if s.Abort != "" {
		a.sendAbort(r.conn, s.Abort, s.id.Dialect.AbortBody(id))
	}
}

// abortsPerRank is how many abort requests go at once, for each rank, to a server that has a process for each rank.
// With that many, a process gets none of them in only about one round of fifty.
const abortsPerRank = 4

// abortEach tells a replica to stop the requests with these ids.
func (a *aborter) abortEach(r *replica, ids []string) {
	s := r.probeResult.Load()
	list := s.id.Dialect.AbortListBody
	switch {
	case s.Abort == "", len(ids) == 0:
		// With an empty list, vLLM would stop the requests of all its clients.
	case list == nil:
		for _, id := range ids {
			a.abort(r, s, id)
		}
	case s.ranks() == 1:
		// A pause can find thousands of requests, and an abort for each would delay it by seconds.
		a.sendAbort(r.conn, s.Abort, list(ids))
	default:
		// vLLM starts an API process for each rank, and each knows only the requests that it has taken. The kernel
		// chooses the process for a connection, so the whole list goes over several new ones.
		body := list(ids)
		for range abortsPerRank * s.ranks() {
			a.sendAbort(r.conn.Fresh(), s.Abort, body)
		}
	}
}

// sendAbort sends an abort request in the background. After Close it sends nothing.
func (a *aborter) sendAbort(c *dialect.Conn, path string, body any) {
	a.pending.Add(1)
	started := a.background.spawn(func() {
		defer a.pending.Add(-1)
		ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
		defer cancel()
		a.slots <- struct{}{}
		_ = c.WithKey(os.Getenv(a.adminKeyEnv)).Call(ctx, path, body, nil) // if the abort fails, nothing more can be done
		<-a.slots
	})
	if !started {
		a.pending.Add(-1)
	}
}

// awaitAll returns when no abort request is left. It cannot be cancelled, because each has a short time limit.
func (a *aborter) awaitAll() {
	for a.pending.Load() > 0 {
		_ = sleep(context.Background(), time.Millisecond) // this context never ends
	}
}
