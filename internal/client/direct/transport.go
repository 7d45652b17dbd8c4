package direct

import (
	"cmp"
	"context"
	"crypto/x509"
	"net/http"
	"slices"
	"sync"
	"time"

	"focus/internal/client/service"
)

// Transport is an [http.RoundTripper]. It is safe for concurrent use.
type Transport struct {
	// MaxIdle is the most connections that stay open without a request, to all servers together.
	MaxIdle int

	roots *x509.CertPool // nil trusts the authorities of the system

	mu    sync.Mutex
	idle  map[server][]*conn // the oldest is first
	count int                // of idle connections
	sweep *time.Timer        // closes old connections; nil if it is not running
}

type server struct{ scheme, host string }

// RoundTrip sends a request. One goroutine must read and close the body of the response. A request with
// Close gets a new connection, which is not kept.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	if c := t.reusable(req); c != nil {
		// The server can close the connection while the request is on its way.
		if resp, err := t.send(c, req); err == nil || req.Method != http.MethodGet || req.ContentLength != 0 {
			return resp, err
		}
	}
	c, err := dial(ctx, req.URL, t.roots)
	if err != nil {
		if req.Body != nil {
			_ = req.Body.Close()
		}
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return t.send(c, req)
}

func (t *Transport) send(c *conn, req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	e := &exchange{ctx: ctx, transport: t, conn: c, detach: context.AfterFunc(ctx, c.close)}
	resp, err := e.run(req)
	if err != nil {
		_ = e.Close()
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return resp, nil
}

// reusable returns an idle connection that is still open. It returns nil if there is none, if req
// wants its own, or if its context has ended.
func (t *Transport) reusable(req *http.Request) *conn {
	for !req.Close && req.Context().Err() == nil {
		c := t.take(server{req.URL.Scheme, req.URL.Host})
		if c == nil || time.Since(c.idleSince) < service.IdleTime && quiet(c.socket) {
			return c
		}
		c.close()
	}
	return nil
}

// take returns the connection that was used last, or nil.
func (t *Transport) take(to server) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.idle[to]
	if len(list) == 0 {
		return nil
	}
	c := list[len(list)-1]
	t.idle[to] = slices.Delete(list, len(list)-1, len(list))
	t.count--
	return c
}

func (t *Transport) keep(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count >= t.MaxIdle {
		c.close()
		return
	}
	if t.idle == nil {
		t.idle = map[server][]*conn{}
	}
	c.idleSince = time.Now()
	t.idle[c.to] = append(t.idle[c.to], c)
	t.count++
	if t.sweep == nil {
		t.planSweep()
	}
}

func (t *Transport) planSweep() {
	t.sweep = time.AfterFunc(service.IdleTime/2, func() { t.closeIdle(service.IdleTime) })
}

// CloseIdleConnections closes the connections that have no request.
func (t *Transport) CloseIdleConnections() { t.closeIdle(0) }

func (t *Transport) closeIdle(age time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for to, list := range t.idle {
		for len(list) > 0 && time.Since(list[0].idleSince) >= age {
			list[0].close()
			list = list[1:]
			t.count--
		}
		t.idle[to] = list
		if len(list) == 0 {
			delete(t.idle, to)
		}
	}
	if t.sweep != nil {
		t.sweep.Stop()
	}
	t.sweep = nil
	if t.count > 0 {
		t.planSweep()
	}
}
