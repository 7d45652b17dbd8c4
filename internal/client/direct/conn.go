package direct

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/url"
	"sync"
	"time"

	"focus/internal/client/service"
)

// conn is a connection to a server.
type conn struct {
	// stream is socket, or TLS over it.
	stream, socket net.Conn
	to             server
	idleSince      time.Time
	// in reads through limit, which bounds the header of a reply.
	in    *bufio.Reader
	limit io.LimitedReader
}

// readAhead is small, because each connection has it. The rest of a body is read straight into the
// buffer of the caller.
const readAhead = 1 << 10

func dial(ctx context.Context, u *url.URL, roots *x509.CertPool) (*conn, error) {
	dialer := service.Dialer()
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	socket, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)))
	if err != nil {
		return nil, err
	}
	c := &conn{stream: socket, socket: socket, to: server{u.Scheme, u.Host}}
	c.in = bufio.NewReaderSize(&c.limit, readAhead)
	if u.Scheme != "https" {
		return c, nil
	}
	secure := tls.Client(socket, &tls.Config{ServerName: u.Hostname(), RootCAs: roots})
	// A handshake needs a deep stack, which the caller would keep while it waits for its reply.
	var handshake sync.WaitGroup
	handshake.Go(func() {
		// The socket has the limit, because the error of a context would look like the caller's own timeout.
		err = cmp.Or(socket.SetDeadline(time.Now().Add(dialer.Timeout)), secure.HandshakeContext(ctx), socket.SetDeadline(time.Time{}))
	})
	handshake.Wait()
	if err != nil {
		c.close()
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	c.stream = secure
	return c, nil
}

// close does not wait for TLS to say goodbye.
func (c *conn) close() { _ = c.socket.Close() }
