package downloads

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// maxRequest is how many bytes a client may send for one request. goproxy reads headers of any length.
const maxRequest = maxGitBody + 256<<10

// listener knows its open connections. An [net/http.Server] forgets those that became tunnels.
type listener struct {
	net.Listener

	mu     sync.Mutex
	open   map[*conn]bool
	closed bool
}

func (l *listener) accept() (*conn, error) {
	accepted, err := l.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, errors.Join(net.ErrClosed, accepted.Close())
	}
	c := &conn{Conn: accepted, from: l}
	c.allowed.Store(maxRequest)
	l.open[c] = true
	return c, nil
}

// Close also closes the connections.
func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for c := range l.open {
		_ = c.Conn.Close() // nobody needs what it has not sent
	}
	return l.Listener.Close()
}

// single is a listener that has only one connection, which outlives it.
type single struct {
	conn     *conn
	accepted bool
}

func (s *single) Accept() (net.Conn, error) {
	if s.accepted {
		return nil, net.ErrClosed
	}
	s.accepted = true
	return s.conn, nil
}

func (s *single) Addr() net.Addr { return s.conn.LocalAddr() }
func (s *single) Close() error   { return nil }

// conn is the connection of a client.
type conn struct {
	net.Conn
	from *listener
	// allowed is how many bytes may still be read.
	allowed atomic.Int64
}

func (c *conn) Read(into []byte) (int, error) {
	if c.allowed.Load() <= 0 {
		return 0, errors.New("the request is too long")
	}
	n, err := c.Conn.Read(into)
	c.allowed.Add(-int64(n))
	return n, err
}

func (c *conn) Close() error {
	c.from.mu.Lock()
	defer c.from.mu.Unlock()
	delete(c.from.open, c)
	return c.Conn.Close()
}
