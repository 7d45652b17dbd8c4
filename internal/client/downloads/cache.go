package downloads

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// Config describes a cache.
type Config struct {
	// Dir is its folder on a local disk, which processes can share.
	Dir string
	// MaxBytes bounds its files. Each further process that writes can add a 64th of that.
	MaxBytes int64
	// Hosts are the only ones that it answers for. Empty: all public ones.
	Hosts Hosts
}

// Cache keeps the answers of sites. It is safe for concurrent use.
type Cache struct {
	hosts     Hosts
	store     *store
	upstream  *upstream
	authority *authority
	// sitesDir has an empty file for each site that has answered.
	sitesDir string
	// pauses are the waits before the further tries of a request.
	pauses   []time.Duration
	editions *Editions
	// maxIndex is the size of the largest answer that a later [Edition] fetches again.
	maxIndex int64

	mu     sync.Mutex
	counts Counts
}

// Open opens a cache, and makes it if the folder has none.
func Open(c Config) (_ *Cache, err error) {
	cache := &Cache{
		hosts: c.Hosts, store: &store{dir: filepath.Join(c.Dir, "answers"), maxBytes: c.MaxBytes}, sitesDir: filepath.Join(c.Dir, "sites"),
		pauses:   []time.Duration{100 * time.Millisecond, 500 * time.Millisecond},
		editions: &Editions{dir: filepath.Join(c.Dir, "editions"), opened: time.Now()},
		maxIndex: 100e6,
	}
	if err := errors.Join(os.MkdirAll(cache.store.dir, 0o700), os.MkdirAll(cache.sitesDir, 0o700)); err != nil {
		return nil, err
	}
	cache.authority, err = loadAuthority(c.Dir)
	if err != nil {
		return nil, err
	}
	cache.upstream, err = newUpstream()
	if err != nil {
		return nil, err
	}
	return cache, nil
}

// Close closes the connections to sites.
func (c *Cache) Close() { c.upstream.close() }

// Authority returns the certificate that clients must trust, in the format PEM.
func (c *Cache) Authority() []byte { return certificatePEM(c.authority.root.Certificate[0]) }

// Counts returns the requests since [Open].
func (c *Cache) Counts() Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}

func (c *Cache) count(host string, more Count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts.Add(Counts{host: more})
}

// lookUp returns the answer to a request, or nil if it must be fetched.
func (c *Cache) lookUp(r request) *entry {
	e := c.stored(r)
	if e != nil && (r.askAgain && e.isError() || c.mayHaveExpired(r, e)) {
		_ = e.Close() // it was only read
		return nil
	}
	return e
}

// followTime is how long the first client has to follow a redirect. Others get the same one meanwhile, so that
// they all ask for one address.
const followTime = 2 * time.Second

// mayHaveExpired reports whether an answer is an old redirect to a file that the cache lacks, at an address with
// a query. GitHub and S3 sign such addresses for some minutes, so the client would be refused there for ever.
func (c *Cache) mayHaveExpired(r request, e *entry) bool {
	target := e.signedTarget(r)
	if target == nil || time.Since(e.Fetched) < followTime {
		return false
	}
	r.url = target
	if r.method == http.MethodHead {
		// huggingface_hub reads the address with HEAD, and then asks for it with GET. Only its HEAD accepts a special type.
		get := r
		get.method = http.MethodGet
		get.accept = "*/*"
		return !c.hasOrFetches(get) && !c.hasOrFetches(r)
	}
	return !c.hasOrFetches(r)
}

// signedTarget returns the address to which an answer redirects, or nil unless that has a query.
func (h head) signedTarget(r request) *url.URL {
	location := h.Header.Get("Location")
	target, err := r.url.Parse(location)
	if err != nil || location == "" || target.RawQuery == "" {
		return nil
	}
	return normalURL(*target)
}

// hasOrFetches reports whether the cache has an answer without an error, or is getting one.
func (c *Cache) hasOrFetches(r request) bool {
	e := c.stored(r)
	if e == nil {
		idle := c.store.idle(r.key())
		return idle > 0 && idle < silenceLimit
	}
	_ = e.Close() // it was only read
	return !e.isError()
}

// fetch returns the answer to a request that was not in the cache.
func (c *Cache) fetch(ctx context.Context, r request) (*entry, *Failure) {
	p, err := c.store.claim(ctx, r.key())
	if err != nil {
		return nil, storageFailure(err)
	}
	if e := c.lookUp(r); e != nil {
		// Another client has fetched it meanwhile.
		p.discard()
		c.count(r.url.Hostname(), Count{Cached: 1})
		return e, nil
	}
	e, failed := c.fill(ctx, r, p)
	if failed == nil {
		c.count(r.url.Hostname(), Count{Fetched: 1})
		return e, nil
	}
	p.discard()
	if old := c.stored(r); old != nil {
		// It is an error, or a redirect that may have expired. A client that does not follow that needs no more.
		c.count(r.url.Hostname(), Count{Cached: 1})
		return old, nil
	}
	failed.KnownSite = c.knows(r)
	failed.site = r.site()
	return nil, failed
}

// fill asks the site, a few times if it is busy, and commits its answer.
func (c *Cache) fill(ctx context.Context, r request, p *part) (*entry, *Failure) {
	for try := 0; ; try++ {
		if err := p.reset(); err != nil {
			return nil, storageFailure(err)
		}
		h, failed := c.upstream.fetch(ctx, r, p)
		if failed == nil {
			return c.commit(r, p, h)
		}
		if try == len(c.pauses) || failed.Cause != Busy && failed.Cause != Unreachable {
			return nil, failed
		}
		if failed.atOnce {
			continue
		}
		select {
		case <-time.After(c.pauses[try]):
		case <-ctx.Done():
			return nil, failed
		}
	}
}

func (c *Cache) commit(r request, p *part, h head) (*entry, *Failure) {
	// A proxy on the way may send 404 for a site that does not exist.
	if !h.isError() {
		if err := os.WriteFile(c.sitePath(r), nil, 0o600); err != nil {
			return nil, storageFailure(err)
		}
	}
	e, err := p.commit(h)
	if err != nil {
		return nil, storageFailure(err)
	}
	return e, nil
}

func (c *Cache) sitePath(r request) string {
	return filepath.Join(c.sitesDir, fmt.Sprintf("%x", sha256.Sum256([]byte(r.site()))))
}

// knows returns [Failure].KnownSite for a request.
func (c *Cache) knows(r request) bool {
	_, err := os.Stat(c.sitePath(r))
	// The host of an address has its port, unless that is the usual one.
	return err == nil || c.hosts.Names(r.url.Host)
}
