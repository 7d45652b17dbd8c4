package direct

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/service"
)

func newTransport(t *testing.T) *Transport {
	tr := &Transport{MaxIdle: 4}
	t.Cleanup(tr.CloseIdleConnections)
	return tr
}

func serve(t *testing.T, handle http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	return s
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_, _ = w.Write(body)
}

func post(ctx context.Context, tr *Transport, address, text string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(text))
	if err != nil {
		return "", err
	}
	resp, err := tr.RoundTrip(req)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(resp.Body)
	return string(body), cmp.Or(err, resp.Body.Close())
}

// frozen stops the clock, so that no connection gets old by itself.
func frozen(t *testing.T, test func(*testing.T, *Transport)) {
	synctest.Test(t, func(t *testing.T) { test(t, newTransport(t)) })
}

func TestEachRequestGetsItsOwnReply(t *testing.T) {
	secure := httptest.NewTLSServer(http.HandlerFunc(echo))
	defer secure.Close()
	plain := serve(t, echo)
	behind, err := url.Parse(plain.URL)
	require.NoError(t, err)
	proxy := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // as nginx does
		r.Body = io.NopCloser(bytes.NewReader(body))
		httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
	})
	tr := newTransport(t)
	tr.roots = x509.NewCertPool()
	_, err = post(t.Context(), tr, secure.URL, "")
	require.ErrorContains(t, err, "unknown authority")
	tr.roots.AddCert(secure.Certificate())

	var group sync.WaitGroup
	for worker := range 9 {
		group.Go(func() {
			for _, size := range []int{0, 1, 200_000, 1000, 5000} {
				want := strings.Repeat(strconv.Itoa(worker), size)
				got, err := post(t.Context(), tr, []string{plain.URL, secure.URL, proxy.URL}[worker%3], want)
				assert.NoError(t, err)
				assert.True(t, got == want, "worker %d, %d bytes", worker, size)
			}
		})
	}
	group.Wait()
}

func TestOnlyACleanConnectionIsKept(t *testing.T) {
	const ok, body = "HTTP/1.1 200 OK\r\n", "Content-Length: 2\r\n\r\nhi"
	for _, c := range []struct {
		name       string
		reply, err string
		kept       int
	}{
		{name: "plain", reply: ok + body, kept: 1},
		{name: "chunks", reply: ok + "Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n", kept: 1},
		{name: "interim status", reply: "HTTP/1.1 102 Processing\r\n\r\n" + ok + body, kept: 1},
		{name: "close", reply: ok + "Connection: close\r\n" + body},
		{name: "exception", reply: "HTTP/1.1 500 Internal Server Error\r\n" + body},
		{name: "no length", reply: ok + "\r\nhi"},
		{name: "two replies", reply: ok + body + ok + body},
		{name: "cut", reply: ok + body[:len(body)-1], err: "unexpected EOF"},
		{name: "nothing", err: "EOF"},
		{name: "not HTTP", reply: "hello\r\n", err: "malformed"},
		{name: "endless header", reply: ok + "X: " + strings.Repeat("x", maxHeader), err: "more than 1048576 bytes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
				socket, _, _ := http.NewResponseController(w).Hijack()
				_, _ = io.WriteString(socket, c.reply)
				_ = socket.Close()
			})
			frozen(t, func(t *testing.T, tr *Transport) {
				got, err := post(t.Context(), tr, s.URL, "")
				require.Equal(t, c.kept, tr.count)
				if c.err != "" {
					require.ErrorContains(t, err, c.err)
					return
				}
				require.NoError(t, err)
				require.Equal(t, "hi", got)
			})
		})
	}
}

func TestIdleConnections(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) })
	frozen(t, func(t *testing.T, tr *Transport) {
		port := func() string {
			got, err := post(t.Context(), tr, s.URL, "")
			require.NoError(t, err)
			return got
		}
		require.Equal(t, port(), port())

		to := server{"http", s.Listener.Addr().String()}
		old := tr.take(to)
		_, err := io.WriteString(old.socket, "GET / HTTP/1.0\r\n\r\n") // makes the server hang up
		require.NoError(t, err)
		_, err = io.ReadAll(old.socket)
		require.NoError(t, err)
		tr.keep(old)
		port() // fails if it takes the closed connection

		time.Sleep(2 * service.IdleTime)
		require.Nil(t, tr.take(to))
		tr.MaxIdle = 0
		port()
		require.Nil(t, tr.take(to))
	})
}

func TestARequestWithCloseHasItsOwnConnection(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) })
	frozen(t, func(t *testing.T, tr *Transport) {
		kept, err := post(t.Context(), tr, s.URL, "")
		require.NoError(t, err)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL, nil)
		require.NoError(t, err)
		req.Close = true
		resp, err := tr.RoundTrip(req)
		require.NoError(t, err)
		own, err := io.ReadAll(resp.Body)
		require.NoError(t, cmp.Or(err, resp.Body.Close()))
		require.NotEqual(t, kept, string(own))
		next, err := post(t.Context(), tr, s.URL, "")
		require.NoError(t, err)
		require.Equal(t, kept, next)
	})
}

func TestOnlyAGetIsSentAgainWhenAUsedConnectionEnds(t *testing.T) {
	for _, tc := range []struct {
		method string
		want   int32
	}{
		{http.MethodGet, 3},
		{http.MethodPost, 2},
	} {
		t.Run(tc.method, func(t *testing.T) {
			var requests atomic.Int32
			s := serve(t, func(http.ResponseWriter, *http.Request) {
				if requests.Add(1) == 2 {
					panic(http.ErrAbortHandler)
				}
			})
			frozen(t, func(t *testing.T, tr *Transport) {
				_, err := post(t.Context(), tr, s.URL, "")
				require.NoError(t, err)
				req, err := http.NewRequestWithContext(t.Context(), tc.method, s.URL, nil)
				require.NoError(t, err)
				resp, err := tr.RoundTrip(req)
				if err == nil {
					require.NoError(t, resp.Body.Close())
				}
				require.Equal(t, tc.method == http.MethodGet, err == nil, "%s: %v", tc.method, err)
				require.Equal(t, tc.want, requests.Load(), tc.method)
			})
		})
	}
}

func TestCancellationReachesTheServer(t *testing.T) {
	for _, begun := range []int{0, 8 << 20} {
		ctx, cancel := context.WithCancel(t.Context())
		s := serve(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = w.Write(make([]byte, begun))
			cancel()
			<-r.Context().Done()
		})
		tr := newTransport(t)
		_, err := post(ctx, tr, s.URL, "")
		require.ErrorIs(t, err, context.Canceled)
		require.Zero(t, tr.count)
		s.Close() // waits for the handler
	}
}

func TestRefusalBeforeTheEndOfTheRequest(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "too long", http.StatusRequestEntityTooLarge)
	})
	got, err := post(t.Context(), newTransport(t), s.URL, strings.Repeat("x", 8<<20))
	require.NoError(t, err)
	require.Equal(t, "too long\n", got)
}
