package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"focus/internal/client/direct"
)

// RawConfig configures a raw client.
type RawConfig struct {
	// URL of the server, without a path; required.
	URL string
	// Bodies are sent to /v1/completions in this order, again and again; at
	// least one.
	Bodies [][]byte
	// Concurrency is the number of requests in flight; 0 means 64.
	Concurrency int
	// Name in the report; empty means "raw".
	Name string
}

// Raw only sends and receives, over the same transport as focus. The bodies exist before it starts,
// and each worker has one connection and one buffer for replies. Call Turns
// from one goroutine at a time.
type Raw struct {
	config    RawConfig
	target    *url.URL
	transport *direct.Transport
	// buffers has one buffer for replies for each worker.
	buffers [][]byte
	next    atomic.Uint64
}

// NewRaw checks the configuration. Close the client when done.
func NewRaw(c RawConfig) (*Raw, error) {
	target, err := url.Parse(c.URL + "/v1/completions")
	if err == nil && target.Host == "" {
		err = errors.New("no host")
	}
	if err != nil {
		return nil, fmt.Errorf("raw client: url %q: %w", c.URL, err)
	}
	if len(c.Bodies) == 0 {
		return nil, errors.New("raw client: no bodies to send")
	}
	if c.Concurrency == 0 {
		c.Concurrency = 64
	}
	if c.Name == "" {
		c.Name = "raw"
	}
	r := &Raw{config: c, target: target, buffers: make([][]byte, c.Concurrency), transport: &direct.Transport{MaxIdle: c.Concurrency}}
	for i := range r.buffers {
		r.buffers[i] = make([]byte, 64<<10)
	}
	return r, nil
}

// Name implements [Contender].
func (r *Raw) Name() string { return r.config.Name }

// Close closes the connections.
func (r *Raw) Close() { r.transport.CloseIdleConnections() }

// Turns implements [Contender].
func (r *Raw) Turns(ctx context.Context, n int) error {
	group, ctx := errgroup.WithContext(ctx)
	var started atomic.Int64
	for _, buf := range r.buffers[:min(len(r.buffers), n)] {
		group.Go(func() error {
			req := (&http.Request{
				Method: http.MethodPost, URL: r.target, Host: r.target.Host,
				Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
				Header: http.Header{"Content-Type": {"application/json"}},
			}).WithContext(ctx)
			for started.Add(1) <= int64(n) {
				if err := r.turn(req, buf); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// turn sends the next body. The request is used again after its reply is
// closed, which net/http allows. The body is not, because a transport may keep
// it longer.
func (r *Raw) turn(req *http.Request, buf []byte) error {
	body := r.config.Bodies[(r.next.Add(1)-1)%uint64(len(r.config.Bodies))]
	req.ContentLength = int64(len(body))
	req.Body = io.NopCloser(bytes.NewReader(body))
	resp, err := r.transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("raw turn: %w", err)
	}
	for err == nil {
		_, err = resp.Body.Read(buf)
	}
	cerr := resp.Body.Close()
	switch {
	case err != io.EOF:
		return fmt.Errorf("raw turn: read reply: %w", err)
	case cerr != nil:
		return fmt.Errorf("raw turn: close reply: %w", cerr)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("raw turn: status %d", resp.StatusCode)
	}
	return nil
}
