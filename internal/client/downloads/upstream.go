package downloads

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"syscall"
	"time"

	"golang.org/x/net/http/httpproxy"

	"focus/internal/client/service"
)

// silenceLimit is how long a site may send nothing.
const silenceLimit = time.Minute

// keptHeaders are the headers of an answer that a client gets. Cookies are not among them.
var keptHeaders = []string{
	"Content-Type", "Content-Encoding", "Content-Disposition", "Content-Length", "Location", "Link", "Etag", "Last-Modified", "Www-Authenticate",
	"X-Repo-Commit", "X-Linked-Etag", "X-Linked-Size", // huggingface_hub refuses a file without them
}

// upstream asks the sites.
type upstream struct {
	proxyFor func(*url.URL) (*url.URL, error)
	// direct checks each address that it connects to. proxied connects only to the proxy of the environment.
	direct, proxied *http.Transport
}

// newUpstream reads HTTPS_PROXY, HTTP_PROXY, NO_PROXY and SSL_CERT_FILE.
func newUpstream() (*upstream, error) {
	roots, err := trustedRoots()
	if err != nil {
		return nil, err
	}
	proxies := httpproxy.FromEnvironment()
	// A machine that needs a proxy for HTTPS has no other way out for apt, which uses HTTP.
	proxies.HTTPProxy = cmp.Or(proxies.HTTPProxy, proxies.HTTPSProxy)
	u := &upstream{proxyFor: proxies.ProxyFunc()}
	u.direct = &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, DisableCompression: true,
		MaxIdleConns: 64, MaxIdleConnsPerHost: 16, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10,
	}
	u.direct.TLSHandshakeTimeout = silenceLimit // a handshake goes on after its request has ended
	u.proxied = u.direct.Clone()
	u.proxied.Proxy = func(r *http.Request) (*url.URL, error) { return u.proxyFor(r.URL) }
	u.proxied.OnProxyConnectResponse = checkTunnel
	u.direct.DialContext = (&net.Dialer{Control: checkDial}).DialContext
	return u, nil
}

// trustedRoots returns the system's root certificates together with the ones in SSL_CERT_FILE. It returns nil, which
// means the system's alone, if that variable is not set.
func trustedRoots() (*x509.CertPool, error) {
	path := os.Getenv("SSL_CERT_FILE")
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("SSL_CERT_FILE: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("SSL_CERT_FILE: %s has no certificate in the format PEM", path)
	}
	return roots, nil
}

// checkDial sees the very address of a connection, so a name cannot change its address after the check.
func checkDial(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil || !isPublic(to.Addr()) {
		return notPublic()
	}
	return nil
}

func notPublic() *Failure { return failure(Forbidden, "it is no public address") }

// checkTunnel reads the answer of the environment's proxy to a CONNECT.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, answer *http.Response) error {
	switch answer.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusProxyAuthRequired:
		return failure(Offline, "the proxy of this machine wants a login")
	}
	return failure(Unreachable, "the proxy of this machine answers with status %d", answer.StatusCode)
}

func (u *upstream) close() {
	u.direct.CloseIdleConnections()
	u.proxied.CloseIdleConnections()
}

// fetch asks a site once, and writes the body of its answer.
func (u *upstream) fetch(ctx context.Context, r request, to *part) (head, *Failure) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(silenceLimit, func() { cancel(errSilent) })
	defer silence.Stop()
	answer, failed := u.send(ctx, r)
	if failed != nil {
		return head{}, failed
	}
	defer func() { _ = answer.Body.Close() }() // it is only read
	var err error
	if r.method != http.MethodHead {
		err = to.store.checkFits(answer.ContentLength)
	}
	if err == nil {
		_, err = io.Copy(to, watchedReader{service.WholeBody(ctx, answer.Body), silence})
	}
	if failed, ok := errors.AsType[*Failure](err); ok {
		return head{}, failed
	}
	if err != nil {
		return head{}, failure(Busy, "the answer broke off: %v", err)
	}
	return headOf(r, answer), nil
}

// send returns the beginning of an answer that the site would give again. The caller closes its body.
func (u *upstream) send(ctx context.Context, r request) (*http.Response, *Failure) {
	out, err := http.NewRequestWithContext(ctx, r.method, r.url.String(), bytes.NewReader(r.body))
	if err != nil {
		return nil, failure(Forbidden, "the address is not valid")
	}
	out.Header = r.header()
	transport := u.proxied
	if proxy, err := u.proxyFor(r.url); err == nil && proxy == nil {
		transport = u.direct
	}
	answer, err := transport.RoundTrip(out)
	if err != nil {
		return nil, connectionFailure(err)
	}
	failed := statusFailure(answer)
	if failed == nil {
		return answer, nil
	}
	_ = answer.Body.Close() // it is not read
	// Without TLS, a proxy on the way sends a status such as 502 for a name that does not exist.
	mayBeProxy := transport == u.proxied && r.url.Scheme == "http"
	if mayBeProxy && failed.status >= http.StatusInternalServerError {
		failed.Cause = Unreachable
	}
	return nil, failed
}

var errSilent = errors.New("the site has sent nothing for a minute")

// watchedReader restarts a timer at each read.
type watchedReader struct {
	io.Reader
	silence *time.Timer
}

func (w watchedReader) Read(into []byte) (int, error) {
	w.silence.Reset(silenceLimit)
	return w.Reader.Read(into)
}

func headOf(r request, answer *http.Response) head {
	h := head{URL: r.url.String(), Status: answer.StatusCode, Header: http.Header{}, Fetched: time.Now()}
	for _, name := range keptHeaders {
		if values := answer.Header[name]; values != nil {
			h.Header[name] = values
		}
	}
	return h
}

// connectionFailure describes a request that got no status.
func connectionFailure(err error) *Failure {
	if failed, ok := errors.AsType[*Failure](err); ok {
		return failed
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "proxyconnect" {
		return failure(Offline, "the proxy of this machine does not answer: %v", op.Err)
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && !lookup.IsNotFound {
		return failure(Offline, "%v", err)
	}
	return failure(Unreachable, "%v", err)
}

// statusFailure returns nil for a status that a site would send again, such as 200, 302 or 404.
func statusFailure(answer *http.Response) *Failure {
	status := answer.StatusCode
	f := &Failure{Cause: Busy, Detail: fmt.Sprint("status ", status), status: status, atOnce: answer.Header.Get("Retry-After") == "0"}
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return f
	case http.StatusProxyAuthRequired:
		return failure(Offline, "the proxy of this machine wants a login")
	case http.StatusSwitchingProtocols, http.StatusPartialContent, http.StatusNotModified:
		return failure(Busy, "status %d, which was not asked for", status)
	case http.StatusForbidden:
		// With these headers GitHub says that a client has asked too often.
		if answer.Header.Get("Retry-After") == "" && answer.Header.Get("X-Ratelimit-Remaining") != "0" {
			f.Cause = Denied
		}
		return f
	}
	if status >= http.StatusInternalServerError {
		return f
	}
	return nil
}
