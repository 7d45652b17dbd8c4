package downloads

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const site = "https://a.example.test"

// openCache returns a cache that tries again without a pause.
func openCache(t testing.TB, c Config) *Cache {
	t.Helper()
	c.Dir = cmp.Or(c.Dir, t.TempDir())
	c.MaxBytes = cmp.Or(c.MaxBytes, 1<<30)
	cache, err := Open(c)
	require.NoError(t, err)
	cache.pauses = []time.Duration{0, 0}
	t.Cleanup(cache.Close)
	return cache
}

// browser is a proxy with a client of net/http, which trusts only the authority of the cache.
type browser struct {
	*Proxy
	t    testing.TB
	http *http.Client
}

func newBrowser(t testing.TB, cache *Cache, client Client) browser {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	roots := x509.NewCertPool()
	if cache != nil {
		require.True(t, roots.AppendCertsFromPEM(cache.Authority()))
	}
	transport := &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: l.Addr().String()}), TLSClientConfig: &tls.Config{RootCAs: roots}}
	b := browser{Serve(cache, l, client), t, &http.Client{Transport: transport}}
	t.Cleanup(func() { b.Close() })
	return b
}

type reply struct {
	status int
	body   string
	header http.Header
}

// do sends a request with headers such as "Accept: a". A tunnel that is refused gives the status 0.
func (b browser) do(method, address, body string, headers ...string) reply {
	r, err := http.NewRequest(method, address, strings.NewReader(body))
	if err != nil {
		return reply{body: err.Error()}
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	answer, err := b.http.Do(r)
	if err != nil {
		return reply{body: err.Error()}
	}
	defer func() { _ = answer.Body.Close() }()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return reply{body: err.Error()}
	}
	return reply{answer.StatusCode, string(text), answer.Header}
}

func (b browser) get(address string, headers ...string) reply {
	return b.do(http.MethodGet, address, "", headers...)
}

// onlyFailure returns the one failure so far.
func (b browser) onlyFailure() Failure {
	b.t.Helper()
	failures := b.Report().Failures
	require.Len(b.t, failures, 1)
	return failures[0]
}

func says(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}
