// Package downloadstest stands for the web in tests: a proxy on loopback that answers for its sites itself, and
// connects to nothing.
package downloadstest

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Web has the sites below .example.test. For any other name it answers as a proxy does for a dead one.
type Web struct {
	sites  http.Handler
	proxy  *httptest.Server
	secure *httptest.Server

	mu    sync.Mutex
	asked []string
	down  bool
}

// Start starts a web, and sets the variables that lead to it until the test ends.
func Start(t testing.TB, sites http.Handler) *Web {
	t.Helper()
	w := &Web{sites: sites}
	certificate := newCertificate(t)
	w.secure = httptest.NewUnstartedServer(http.HandlerFunc(w.serveSite))
	w.secure.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	w.secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	w.secure.StartTLS()
	w.proxy = httptest.NewServer(http.HandlerFunc(w.serveProxy))
	t.Cleanup(w.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	require.NoError(t, os.WriteFile(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}), 0o600))
	for _, name := range []string{"http_proxy", "HTTP_PROXY", "https_proxy", "no_proxy", "NO_PROXY"} {
		t.Setenv(name, "")
	}
	t.Setenv("HTTPS_PROXY", w.proxy.URL)
	t.Setenv("SSL_CERT_FILE", roots)
	return w
}

func newCertificate(t testing.TB) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{DNSNames: []string{"*.example.test"}, NotAfter: time.Now().AddDate(0, 0, 1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// Close makes the proxy unreachable.
func (w *Web) Close() {
	w.secure.CloseClientConnections()
	w.proxy.CloseClientConnections()
	w.secure.Close()
	w.proxy.Close()
}

// SetDown lets all sites answer with status 503, or work again.
func (w *Web) SetDown(down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = down
}

// Asked returns the requests that have reached the web since the last call, as "GET a.example.test/path".
func (w *Web) Asked() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	asked := slices.Clone(w.asked)
	w.asked = nil
	return asked
}

func (w *Web) note(r *http.Request) (down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked = append(w.asked, r.Method+" "+r.Host+r.URL.Path)
	return w.down
}

func (w *Web) serveSite(to http.ResponseWriter, r *http.Request) {
	if w.note(r) {
		Busy(to)
		return
	}
	w.sites.ServeHTTP(to, r)
}

// Busy answers with status 503, and asks for another try at once, so that no test waits.
func Busy(to http.ResponseWriter) {
	to.Header().Set("Retry-After", "0")
	to.WriteHeader(http.StatusServiceUnavailable)
}

func (w *Web) serveProxy(to http.ResponseWriter, r *http.Request) {
	switch {
	case !strings.HasSuffix(strings.TrimSuffix(r.Host, ":443"), ".example.test"):
		w.note(r)
		to.WriteHeader(http.StatusBadGateway)
	case r.Method != http.MethodConnect:
		w.serveSite(to, r)
	default:
		if client, buffered, err := http.NewResponseController(to).Hijack(); err == nil {
			w.tunnel(client, buffered.Reader)
		}
	}
}

// tunnel joins a client to the server of the secure sites. Any error ends the connection, which the client sees.
func (w *Web) tunnel(client net.Conn, from *bufio.Reader) {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("tcp", w.secure.Listener.Addr().String())
	if err != nil {
		return
	}
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(server, from)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}
