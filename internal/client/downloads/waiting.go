package downloads

import (
	"context"
	"io"
	"sync"
	"time"
)

// waiting counts the requests at which the proxy works, for [Client].Waits.
type waiting struct {
	tell func(bool)

	mu       sync.Mutex
	requests int
}

// begin counts a request until the first call of end.
func (w *waiting) begin() (end func()) {
	w.add(1)
	return sync.OnceFunc(func() { w.add(-1) })
}

func (w *waiting) add(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.requests > 0
	w.requests += n
	if after := w.requests > 0; after != before && w.tell != nil {
		w.tell(after)
	}
}

// excludeSilence takes a request out of the count while its site sends nothing, until ctx ends. The model may have
// invented that site, so a time limit must be able to end the wait.
func (w *waiting) excludeSilence(ctx context.Context, silent func() bool) {
	excluded := 0
	defer func() { w.add(excluded) }()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(stallTime / 4):
		}
		before := excluded
		excluded = 0
		if silent() {
			excluded = 1
		}
		w.add(before - excluded)
	}
}

// closing is a body that also calls a function when it is closed.
type closing struct {
	io.ReadCloser
	also func()
}

func (c *closing) Close() error {
	c.also()
	return c.ReadCloser.Close()
}
