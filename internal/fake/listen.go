package fake

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"
)

// Endpoint is a server that listens.
type Endpoint struct {
	*Server
	// URL of the server, without a slash at the end.
	URL string
	// Dial connects to the server and ignores the address. Use it as
	// http.Transport.DialContext.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	http   *http.Server
	served chan error
}

// Start listens on a free loopback port.
func Start(c Config) (*Endpoint, error) { return StartOn(c, "127.0.0.1:0") }

// StartOn listens on a TCP address.
func StartOn(c Config, addr string) (*Endpoint, error) {
	s, err := New(c)
	if err != nil {
		return nil, err
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("fake server: listen on %s: %w", addr, err)
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "tcp", ln.Addr().String())
	}
	return s.start(ln, "http://"+ln.Addr().String(), dial), nil
}

// StartPipe listens in memory. Clients can reach it only through
// [Endpoint.Dial]. In a testing/synctest bubble all waits are virtual.
func StartPipe(c Config) (*Endpoint, error) {
	s, err := New(c)
	if err != nil {
		return nil, err
	}
	ln := &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
	return s.start(ln, "http://fake", ln.dial), nil
}

func (s *Server) start(ln net.Listener, url string, dial func(context.Context, string, string) (net.Conn, error)) *Endpoint {
	e := &Endpoint{Server: s, URL: url, Dial: dial, http: &http.Server{Handler: s}, served: make(chan error, 1)}
	go func() { e.served <- e.http.Serve(ln) }()
	return e
}

// Transport returns a client transport that keeps conns connections.
func (e *Endpoint) Transport(conns int) *http.Transport {
	return &http.Transport{DialContext: e.Dial, MaxIdleConnsPerHost: conns, DisableCompression: true}
}

// Close ends all waits and connections. It returns when no request is being
// answered.
func (e *Endpoint) Close() error {
	e.interrupt()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := e.http.Shutdown(ctx)
	err = errors.Join(err, e.http.Close())
	if serr := <-e.served; !errors.Is(serr, http.ErrServerClosed) {
		err = errors.Join(err, serr)
	}
	if err != nil {
		return fmt.Errorf("close fake server: %w", err)
	}
	return nil
}

// pipeListener gives the server one end of each in-memory connection.
type pipeListener struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func (l *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	var err error
	select {
	case l.conns <- far:
		return near, nil
	case <-l.done:
		err = net.ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	return nil, errors.Join(fmt.Errorf("dial fake server: %w", err), near.Close(), far.Close())
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return pipeAddr{} }

type pipeAddr struct{}

func (pipeAddr) Network() string { return "pipe" }
func (pipeAddr) String() string  { return "fake" }
