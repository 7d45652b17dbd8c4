package downloadstest

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// CutAnswer returns the context and the client for one request to https://example.com, which goes to a server on
// loopback. The context ends when the answer has begun with a text. The server then ends that answer in good form.
func CutAnswer(t testing.TB, text string) (context.Context, *http.Client) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The client sees any error of these calls.
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, text)
		_ = http.NewResponseController(w).Flush()
		<-ctx.Done() // the client does not always tell the server, and its socket stays open
	}))
	t.Cleanup(server.Close)
	transport := server.Client().Transport.(*http.Transport)
	transport.DialContext = func(_ context.Context, network, _ string) (net.Conn, error) {
		c, err := net.Dial(network, server.Listener.Addr().String())
		if err != nil {
			return nil, err
		}
		t.Cleanup(func() { _ = c.Close() })
		return lingering{c}, nil
	}
	return ctx, &http.Client{Transport: cancelling{transport, cancel}}
}

// lingering stays open after Close. On a busy machine, a socket can do that for as long as an answer takes.
type lingering struct{ net.Conn }

func (lingering) Close() error { return nil }

// cancelling ends a request when its headers have been answered.
type cancelling struct {
	next   http.RoundTripper
	cancel func()
}

func (c cancelling) RoundTrip(r *http.Request) (*http.Response, error) {
	defer c.cancel()
	return c.next.RoundTrip(r)
}
