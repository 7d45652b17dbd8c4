package weights

import (
	"context"
	"maps"
	"sync"
)

// LateLoads keeps the requests for a load open for which no update waits any more. The server may still finish such a
// load, and would then replace any newer weights under their label. So it gets no other load before it has answered,
// or the connection has ended. The pause before a load counts as a part of it, because a late pause would stop a server
// that is back at work. The zero value is ready for use, and is safe for concurrent use.
type LateLoads struct {
	mu sync.Mutex
	// last has the last late load of each server, by its address.
	last map[string]load
}

// load is one request for a load. done is closed when it has ended.
type load struct {
	done   chan struct{}
	cancel context.CancelFunc
}

// send calls request for a server. If ctx ends first, send returns, and the request goes on.
func (l *LateLoads) send(ctx context.Context, server string, request func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeLimit)
	sent := load{make(chan struct{}), cancel}
	var err error
	go func() {
		defer close(sent.done)
		defer cancel()
		err = request(detached)
	}()
	select {
	case <-sent.done:
		return err
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last == nil {
		l.last = map[string]load{}
	}
	l.last[server] = sent
	return ctx.Err()
}

// open returns a channel that is closed at the end of a server's late load, or nil if it has none.
func (l *LateLoads) open(server string) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	done := l.last[server].done
	select {
	case <-done:
		return nil
	default:
		return done
	}
}

// Has reports whether the server at this address has not answered a late load yet.
func (l *LateLoads) Has(server string) bool { return l.open(server) != nil }

// await returns when a server has no late load.
func (l *LateLoads) await(ctx context.Context, server string) error {
	done := l.open(server)
	if done == nil {
		return nil
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close ends the open requests, and waits for them.
func (l *LateLoads) Close() {
	l.mu.Lock()
	all := maps.Clone(l.last)
	l.mu.Unlock()
	for _, one := range all {
		one.cancel()
		<-one.done
	}
}
