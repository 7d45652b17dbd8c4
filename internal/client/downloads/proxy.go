package downloads

import (
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"math"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/elazarl/goproxy"
)

const (
	// maxRecords bounds each list of a [Report].
	maxRecords = 20_000
	// stallTime is how long a site must have sent nothing for a request to count as stalled.
	stallTime = 2 * time.Second
)

// Client describes the sandbox that a proxy serves. Each function can be nil.
type Client struct {
	// Allows narrows the hosts of the cache.
	Allows func(host string) bool
	// IsLocal reports whether a host is the sandbox itself. Requests for it go to DialLocal as they are.
	// Such a name reaches the proxy if it was added to /etc/hosts after no_proxy was set.
	IsLocal   func(host string) bool
	DialLocal func(ctx context.Context, network, address string) (net.Conn, error)
	// AskAgain asks the site again if the cache has an error such as 404, because that can have been its fault.
	AskAgain bool
	// Edition has the answers that the client gets.
	Edition Edition
	// Waits is called with true when the client begins to wait for the proxy or for a site that sends, and with
	// false when it waits for neither.
	Waits func(bool)
}

// Proxy serves one client, and records what became of its requests.
type Proxy struct {
	cache  *Cache
	client Client
	// local forwards the requests for the sandbox itself.
	local *http.Transport
	// closeListener also closes the connections.
	closeListener func() error
	// ctx ends with Close, which then waits for working.
	ctx     context.Context
	cancel  func()
	working sync.WaitGroup
	waiting waiting

	mu       sync.Mutex
	answered map[string]string
	failures map[string]Failure
	fetching map[*request]bool
	waited   map[string]string
	old      bool
}

// Serve starts a proxy on a listener, which it closes at its end. Without a cache it refuses all requests.
func Serve(cache *Cache, l net.Listener, client Client) *Proxy {
	p := &Proxy{
		cache: cache, client: client, waiting: waiting{tell: client.Waits},
		answered: map[string]string{}, waited: map[string]string{}, failures: map[string]Failure{}, fetching: map[*request]bool{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.local = &http.Transport{DialContext: client.DialLocal, DisableKeepAlives: true, DisableCompression: true}
	clients := &listener{Listener: l, open: map[*conn]bool{}}
	p.closeListener = sync.OnceValue(clients.Close)
	p.working.Go(func() {
		for {
			c, err := clients.accept()
			if err != nil {
				_ = p.closeListener() // it has ended, by Close or with its sandbox
				return
			}
			p.serve(c)
		}
	})
	return p
}

// serve begins to answer the requests of a connection. Each has a server of its own, because its handlers set how
// much it may send.
func (p *Proxy) serve(c *conn) {
	silent := log.New(io.Discard, "", 0) // the proxy would only log the errors of its clients
	handler := goproxy.NewProxyHttpServer()
	handler.Logger = silent
	// goproxy itself forwards only what is local. All else is answered from the cache.
	handler.Tr = p.local
	handler.ConnectDial = nil
	handler.KeepAcceptEncoding = true
	if p.cache != nil {
		handler.CertStore = p.cache.authority
	}
	handler.OnRequest().HandleConnectFunc(func(address string, ctx *goproxy.ProxyCtx) (*goproxy.ConnectAction, string) {
		return p.connect(c, ctx), address
	})
	handler.OnRequest().DoFunc(func(from *http.Request, ctx *goproxy.ProxyCtx) (*http.Request, *http.Response) {
		return from, p.handle(c, from, ctx)
	})
	server := &http.Server{Handler: p.withLocalDuplex(handler), ErrorLog: silent}
	_ = server.Serve(&single{conn: c}) // it returns at once, and the connection is served until it is closed
}

// withLocalDuplex keeps the body of a local request open while its response is written. Otherwise the server closes
// the body under the transport that forwards it, and the transport drops the connection with the response.
func (p *Proxy) withLocalDuplex(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.isLocal(normalHost(r.URL.Hostname())) {
			_ = http.NewResponseController(w).EnableFullDuplex() // the writer of net/http never fails here
		}
		next.ServeHTTP(w, r)
	})
}

// inTunnel marks the requests within a tunnel.
type inTunnel struct{}

// Close ends all connections and downloads, and returns the last report.
func (p *Proxy) Close() Report {
	r := p.Report()
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	_ = p.closeListener() // the listener may have ended with its sandbox
	p.working.Wait()
	return r
}

// Report says what became of the requests so far.
func (p *Proxy) Report() Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	stalled := map[string]Failure{}
	for r := range p.fetching {
		if key := r.key(); p.isStalled(*r) {
			stalled[key] = Failure{Key: key, Host: r.url.Hostname(), Cause: Unreachable, KnownSite: p.cache.knows(*r), Detail: "no answer in time", site: r.site()}
		}
	}
	return Report{
		Answered: maps.Clone(p.answered), Failures: sortedFailures(p.failures), Stalled: sortedFailures(stalled),
		Waited: maps.Clone(p.waited), Open: len(p.fetching) > 0, Old: p.old,
	}
}

func (p *Proxy) isStalled(r request) bool { return p.cache.store.idle(r.key()) >= stallTime }

func (p *Proxy) isLocal(host string) bool { return p.client.IsLocal != nil && p.client.IsLocal(host) }

// checkHost returns nil if the client may download from a host.
func (p *Proxy) checkHost(host string) *Failure {
	switch {
	case !mayBePublic(host):
		return notPublic()
	case p.client.Allows != nil && !p.client.Allows(host):
		return failure(Forbidden, "the task does not allow this host")
	case p.cache == nil:
		return failure(Off, "there is no network")
	case len(p.cache.hosts) > 0 && !p.cache.hosts.Has(host):
		return failure(NotListed, "sandbox.hosts lacks this host")
	}
	return nil
}

// connect decides about a tunnel. The requests within it come to handle.
func (p *Proxy) connect(c *conn, ctx *goproxy.ProxyCtx) *goproxy.ConnectAction {
	host := normalHost(ctx.Req.URL.Hostname())
	if p.isLocal(host) {
		c.allowed.Store(math.MaxInt64)
		return &goproxy.ConnectAction{Action: goproxy.ConnectAccept}
	}
	if failed := p.checkHost(host); failed != nil {
		ctx.Resp = p.fail(host, host, failed).response(ctx.Req)
		return &goproxy.ConnectAction{Action: goproxy.ConnectReject}
	}
	ctx.UserData = inTunnel{}
	return &goproxy.ConnectAction{Action: goproxy.ConnectMitm, TLSConfig: goproxy.TLSConfigFromCA(&p.cache.authority.root)}
}

// handle answers a request. It returns no response for one that is local.
func (p *Proxy) handle(c *conn, from *http.Request, ctx *goproxy.ProxyCtx) *http.Response {
	host := normalHost(from.URL.Hostname())
	if _, tunnelled := ctx.UserData.(inTunnel); !tunnelled && p.isLocal(host) {
		c.allowed.Store(math.MaxInt64)
		return nil
	}
	c.allowed.Store(maxRequest)
	if failed := p.checkHost(host); failed != nil {
		return p.fail(host, host, failed).response(from)
	}
	r, failed := readRequest(from)
	if failed != nil {
		return p.fail(host, host, failed).response(from)
	}
	r.askAgain = p.client.AskAgain
	r.edition = p.client.Edition
	endWait := p.waiting.begin()
	e, failed := p.answer(r)
	if failed != nil {
		endWait()
		return p.fail(r.key(), host, failed).response(from)
	}
	if e.isError() {
		// The client gets the answer of the site itself.
		_ = p.fail(r.key(), host, failure(Missing, "status %d for %.200s", e.Status, r.url.EscapedPath()))
	} else {
		p.succeed(r.key(), host, e.Fetched)
	}
	response := e.response(from)
	response.Body = &closing{response.Body, endWait}
	return response
}

// answer takes an answer from the cache, or fetches it. That goes on if the client hangs up, which may ask again.
func (p *Proxy) answer(r request) (*entry, *Failure) {
	if e := p.cache.lookUp(r); e != nil {
		p.cache.count(r.url.Hostname(), Count{Cached: 1})
		return e, nil
	}
	if !p.beginFetch(&r) {
		return nil, failure(Forbidden, "the proxy is closed")
	}
	defer p.endFetch(&r)
	fetching, stop := context.WithCancel(p.ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop()
	watcher.Go(func() { p.waiting.excludeSilence(fetching, func() bool { return p.isStalled(r) }) })
	return p.cache.fetch(p.ctx, r)
}

// beginFetch returns false after Close.
func (p *Proxy) beginFetch(r *request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return false
	}
	p.working.Add(1)
	p.fetching[r] = true
	note(p.waited, r.key(), r.url.Hostname())
	return true
}

func (p *Proxy) endFetch(r *request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.fetching, r)
	p.working.Done()
}

func (p *Proxy) succeed(key, host string, fetched time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	note(p.answered, key, host)
	p.old = p.old || editionAt(fetched) < p.cache.editions.Newest()
}

func note(hosts map[string]string, key, host string) {
	if len(hosts) < maxRecords {
		hosts[key] = strings.Clone(host) // it can be a part of the text of the whole request
	}
}

// fail completes a failure and records it.
func (p *Proxy) fail(key, host string, f *Failure) *Failure {
	// A client can send a megabyte as its host.
	f.Key = fmt.Sprintf("%.100s", key)
	f.Host = fmt.Sprintf("%.100s", host)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return f // Close has ended the download
	}
	if len(p.failures) < maxRecords {
		p.failures[f.Key] = *f
	}
	switch {
	case p.cache == nil || f.Cause == Missing: // the cache has counted that answer
	case f.Cause.Refusal():
		p.cache.count(f.Host, Count{Refused: 1})
	default:
		p.cache.count(f.Host, Count{Failed: 1})
	}
	return f
}
