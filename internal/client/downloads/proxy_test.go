package downloads

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestAnAnswerIsFetchedOnceAndOutlivesTheNetwork(t *testing.T) {
	web := downloadstest.Start(t, says("hello"))
	dir := t.TempDir()
	cache := openCache(t, Config{Dir: dir})
	b := newBrowser(t, cache, Client{})
	addresses := []string{site + "/", "https://A.example.test:443", "https://me:secret@a.example.test/", "http://a.example.test/", "http://a.example.test:80/"}
	for _, address := range addresses {
		require.Equal(t, "hello", b.get(address).body, address)
	}
	require.Len(t, web.Asked(), 2, "one for each scheme")
	require.Equal(t, Counts{"a.example.test": {Fetched: 2, Cached: 3}}, cache.Counts())
	require.Len(t, b.Report().Waited, 2)

	web.Close()
	later := openCache(t, Config{Dir: dir})
	require.Equal(t, cache.Authority(), later.Authority())
	require.NotContains(t, string(later.Authority()), "PRIVATE")
	require.NotEqual(t, cache.Authority(), openCache(t, Config{}).Authority())
	b = newBrowser(t, later, Client{})
	require.Equal(t, "hello", b.get(site).body)
	require.Empty(t, b.Report().Waited)
	require.Equal(t, http.StatusBadGateway, b.get(site+"/other").status)
	require.Equal(t, Offline, b.onlyFailure().Cause)
	require.True(t, b.onlyFailure().KnownSite)
}

func TestNoClientChangesWhatAnotherGets(t *testing.T) {
	// The site answers with all that it gets, so any header that passes and is not in the key would show.
	downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Set-Cookie", "session=1")
		_, _ = fmt.Fprint(w, r.Host, r.URL.RequestURI(), r.Header)
	}))
	want := newBrowser(t, openCache(t, Config{}), Client{}).get(site + "/file")
	require.Equal(t, "a.example.test/filemap[Accept:[*/*] User-Agent:[focus]]", want.body)
	require.Empty(t, want.header.Get("Set-Cookie"))
	cache := openCache(t, Config{})
	model := newBrowser(t, cache, Client{})
	require.Contains(t, model.get(site+"/file", "Accept: text/html").body, "text/html")
	require.Contains(t, model.get(site+"/file", "Git-Protocol: version=2").body, "version=2")
	require.Contains(t, model.get(site+"/file?a").body, "?a")
	require.Empty(t, model.do(http.MethodHead, site+"/file", "").body)
	model.get(site+"/file", "Cookie: a=1", "Authorization: Bearer a", "User-Agent: other", "X-Forwarded-Host: b", "Range: bytes=0-1",
		"Accept-Encoding: br", "If-None-Match: *", "Cache-Control: no-cache")
	require.Equal(t, want.body, newBrowser(t, cache, Client{}).get(site+"/file").body)
}

func TestWhichStatusesAreKept(t *testing.T) {
	web := downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		if r.URL.RawQuery != "" {
			w.Header().Set(r.URL.RawQuery, "0")
		}
		w.WriteHeader(status)
	}))
	for _, c := range []struct {
		name, address string
		status, asked int
		cause         Cause
	}{
		{"an empty file", site + "/200", 200, 1, ""},
		{"no content", site + "/204", 204, 1, ""},
		{"a missing file", site + "/404", 404, 1, Missing},
		{"a login", site + "/401", 401, 1, Missing},
		{"denied", site + "/403", 403, 2, Denied},
		{"a quota", site + "/403?X-Ratelimit-Remaining", 403, 6, Busy},
		{"a wait", site + "/403?Retry-After", 403, 6, Busy},
		{"a timeout", site + "/408", 408, 6, Busy},
		{"too often", site + "/429", 429, 6, Busy},
		{"an error", site + "/500", 500, 6, Busy},
		{"a part", site + "/206", 502, 6, Busy},
		{"too often, without TLS", "http://a.example.test/429", 429, 6, Busy},
		{"an error that the proxy may have sent", "http://a.example.test/503", 503, 6, Unreachable},
		{"the proxy wants a login", "http://a.example.test/407", 502, 2, Offline},
		{"a dead name", "https://dead.test/", 502, 6, Unreachable},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBrowser(t, openCache(t, Config{}), Client{})
			require.Equal(t, c.status, b.get(c.address).status)
			require.Equal(t, c.status, b.get(c.address).status)
			require.Len(t, web.Asked(), c.asked)
			if c.cause == "" {
				require.Empty(t, b.Report().Failures)
				return
			}
			require.Equal(t, c.cause, b.onlyFailure().Cause)
			require.False(t, b.onlyFailure().KnownSite)
			require.Empty(t, b.Report().Answered)
		})
	}
}

func TestAClientThatAsksAgainReplacesOnlyErrors(t *testing.T) {
	sites := http.NewServeMux()
	web := downloadstest.Start(t, sites)
	cache := openCache(t, Config{})
	usual := newBrowser(t, cache, Client{})
	again := newBrowser(t, cache, Client{AskAgain: true})
	require.Equal(t, 404, usual.get(site).status)
	web.SetDown(true)
	require.Equal(t, 404, again.get(site).status)
	web.SetDown(false)
	sites.Handle("/", says("a"))
	require.Equal(t, 404, usual.get(site).status)
	require.Equal(t, "a", again.get(site).body)
	require.Equal(t, "a", again.get(site).body)
	require.Equal(t, "a", usual.get(site).body)
	require.Equal(t, Counts{"a.example.test": {Fetched: 2, Cached: 4}}, cache.Counts())
}

func TestWhichSitesAreKnown(t *testing.T) {
	sites := http.NewServeMux()
	sites.Handle("a.example.test/", says("a"))
	web := downloadstest.Start(t, sites)
	cache := openCache(t, Config{Hosts: Hosts{"*.example.test", "named.example.test"}})
	b := newBrowser(t, cache, Client{})
	require.Equal(t, 200, b.get(site).status)
	require.Equal(t, 404, b.get("https://b.example.test").status)
	web.SetDown(true)
	for _, c := range []struct {
		name, address string
		known         bool
	}{
		{"it has answered", site + "/new", true},
		{"the job names it", "https://named.example.test", true},
		{"another port", site + ":81", false},
		{"another port of a named one", "https://named.example.test:81", false},
		{"it has only sent 404", "https://b.example.test/new", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBrowser(t, cache, Client{})
			b.get(c.address)
			require.Equal(t, c.known, b.onlyFailure().KnownSite)
		})
	}
}

func TestABrokenBodyReachesNoClient(t *testing.T) {
	breaks := make(chan bool, 5)
	downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if <-breaks {
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, "a long beginning")
			return
		}
		_, _ = io.WriteString(w, "whole")
	}))
	for _, broken := range []bool{true, true, true, true, false} {
		breaks <- broken
	}
	b := newBrowser(t, openCache(t, Config{}), Client{})
	got := b.get(site)
	require.Equal(t, http.StatusBadGateway, got.status)
	require.NotContains(t, got.body, "beginning")
	require.Equal(t, "whole", b.get(site).body)
	require.Equal(t, Busy, b.onlyFailure().Cause, "the first client may have given up")
}

func TestASiteMustHaveATrustedCertificate(t *testing.T) {
	web := downloadstest.Start(t, says("a"))
	b := newBrowser(t, openCache(t, Config{}), Client{})
	require.Contains(t, b.get("https://not.in.example.test").body, "certificate")
	require.Empty(t, web.Asked())
	t.Setenv("SSL_CERT_FILE", t.TempDir()+"/missing")
	_, err := Open(Config{Dir: t.TempDir()})
	require.ErrorContains(t, err, "SSL_CERT_FILE")
}

func TestRangesAreThoseOfAFileServer(t *testing.T) {
	files := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "a.txt", time.Unix(1e9, 0), strings.NewReader("0123456789"))
	})
	web := downloadstest.Start(t, files)
	b := newBrowser(t, openCache(t, Config{}), Client{})
	for _, address := range []string{site, "http://a.example.test"} {
		for _, span := range []string{"0-0", "2-5", "7-", "-3", "-30", "5-99", "9-9", "10-", "10-12"} {
			want := httptest.NewRecorder()
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.Header.Set("Range", "bytes="+span)
			files(want, r)
			got := b.get(address, "Range: bytes="+span)
			require.Equal(t, want.Code, got.status, span)
			require.Equal(t, want.Header().Get("Content-Range"), got.header.Get("Content-Range"), span)
			if want.Code == http.StatusPartialContent {
				require.Equal(t, want.Body.String(), got.body, span)
			}
		}
		require.Equal(t, "0123456789", b.get(address, "Range: bytes=2-", `If-Range: "old"`).body)
		require.Equal(t, "0123456789", b.get(address, "If-Modified-Since: "+time.Now().UTC().Format(http.TimeFormat)).body)
		require.Len(t, web.Asked(), 1)
		require.Equal(t, "10", b.do(http.MethodHead, address, "").header.Get("Content-Length"))
		require.Equal(t, []string{"HEAD a.example.test/"}, web.Asked())
	}
}

func TestWhatIsRefused(t *testing.T) {
	web := downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, r.URL.Query().Get("to"), http.StatusFound)
	}))
	own := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a server on loopback was reached") }))
	defer own.Close()
	cache := openCache(t, Config{Hosts: Hosts{"a.example.test", "task.example.test"}})
	const git = "Content-Type: " + gitRequest
	for _, c := range []struct {
		name, method, address, body, header string
		cause                               Cause
		asked                               int
	}{
		{"POST", "POST", site, "a", "A: b", Forbidden, 0},
		{"PUT", "PUT", "http://a.example.test", "a", "A: b", Forbidden, 0},
		{"DELETE", "DELETE", site, "", "A: b", Forbidden, 0},
		{"GET with a body", "GET", site, "a", "A: b", Forbidden, 0},
		{"a push", "POST", site + "/git-receive-pack", "0000", git, Forbidden, 0},
		{"a file in place of a fetch", "POST", site + "/git-upload-pack", "a secret", git, Forbidden, 0},
		{"a line that git does not send", "POST", site + "/git-upload-pack", "000asecret0000", git, Forbidden, 0},
		{"a fetch of another type", "POST", site + "/git-upload-pack", "0000", "A: b", Forbidden, 0},
		{"a socket", "GET", site, "", "Upgrade: websocket", Forbidden, 0},
		{"a long address", "GET", site + "/" + strings.Repeat("a", maxText), "", "A: b", Forbidden, 0},
		{"loopback", "GET", own.URL, "", "A: b", Forbidden, 0},
		{"loopback after a redirect", "GET", site + "?to=" + own.URL, "", "A: b", Forbidden, 1},
		{"a host that the task forbids", "GET", "https://task.example.test", "", "A: b", Forbidden, 0},
		{"a host that is not listed", "GET", "https://b.example.test", "", "A: b", NotListed, 0},
		{"such a host after a redirect", "GET", site + "?to=http://b.example.test", "", "A: b", NotListed, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBrowser(t, cache, Client{Allows: func(host string) bool { return host != "task.example.test" }})
			require.Contains(t, []int{0, http.StatusForbidden}, b.do(c.method, c.address, c.body, c.header).status)
			require.Equal(t, c.cause, b.onlyFailure().Cause)
			require.Len(t, web.Asked(), c.asked)
		})
	}
}

func TestTheDialIsCheckedWithoutAProxy(t *testing.T) {
	downloadstest.Start(t, says("a"))
	t.Setenv("NO_PROXY", "direct.example.test")
	own := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a server on loopback was reached") }))
	defer own.Close()
	cache := openCache(t, Config{})
	// The name resolves to this test's own server, so no name server is asked.
	dial := cache.upstream.direct.DialContext
	cache.upstream.direct.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, own.Listener.Addr().String())
	}
	b := newBrowser(t, cache, Client{})
	require.Equal(t, "a", b.get(site).body)
	require.Equal(t, http.StatusForbidden, b.get("http://direct.example.test").status)
	require.Equal(t, Forbidden, b.onlyFailure().Cause)
}

func TestCausesOfALookup(t *testing.T) {
	require.Equal(t, Unreachable, connectionFailure(&net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}).Cause)
	require.Equal(t, Offline, connectionFailure(&net.OpError{Op: "dial", Err: &net.DNSError{IsTimeout: true}}).Cause)
}

func TestWithoutACacheAllIsRecorded(t *testing.T) {
	b := newBrowser(t, nil, Client{})
	require.Equal(t, http.StatusForbidden, b.get("http://b.example.test/a").status)
	require.Zero(t, b.get(site).status)
	var hosts []string
	for _, f := range b.Close().Failures {
		require.Equal(t, Off, f.Cause)
		hosts = append(hosts, f.Host)
	}
	require.Equal(t, []string{"a.example.test", "b.example.test"}, hosts)
}

func TestAFetchOfGitIsKeptByItsBody(t *testing.T) {
	web := downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	b := newBrowser(t, openCache(t, Config{}), Client{})
	const address = site + "/a/git-upload-pack"
	const git = "Content-Type: " + gitRequest
	for _, body := range []string{"000bwant a\n00000009done\n", "000bwant b\n00000009done\n"} {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = io.WriteString(w, body)
		require.NoError(t, w.Close())
		require.Equal(t, body, b.do(http.MethodPost, address, packed.String(), git, "Content-Encoding: gzip").body)
		require.Equal(t, body, b.do(http.MethodPost, address, body, git).body)
		require.Len(t, web.Asked(), 1)
	}
}

func FuzzGitFetch(f *testing.F) {
	f.Add([]byte("0014command=ls-refs\n00010009peel\n0000"))
	f.Add([]byte("ffffwant"))
	f.Fuzz(func(t *testing.T, body []byte) {
		if isGitFetch(body) {
			assert.False(t, isGitFetch(append(bytes.Clone(body), "0009file\n"...)))
		}
	})
}

func TestAHeaderWithoutAnEndIsCutOff(t *testing.T) {
	downloadstest.Start(t, says("a"))
	b := newBrowser(t, openCache(t, Config{}), Client{})
	require.Zero(t, b.get(site, "Long: "+strings.Repeat("a", 2*maxRequest)).status)
	require.Equal(t, "a", b.get(site).body)
}

func TestAnOldSignedRedirectIsAskedForAgain(t *testing.T) {
	signature := make(chan string, 2)
	signature <- "old"
	signature <- "new"
	sites := http.NewServeMux()
	sites.HandleFunc("/release", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://b.example.test/file?"+<-signature, http.StatusFound)
	})
	sites.HandleFunc("/file", func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.RawQuery) })
	web := downloadstest.Start(t, sites)
	cache := openCache(t, Config{})
	b := newBrowser(t, cache, Client{})
	keyOf := func(address string) string {
		u, err := url.Parse(address)
		require.NoError(t, err)
		return request{method: http.MethodGet, url: u, accept: "*/*"}.key()
	}
	require.Equal(t, "old", b.get(site+"/release").body)
	makeOld(t, cache.store, keyOf(site+"/release"))
	require.Equal(t, "old", b.get(site+"/release").body, "the file is in the cache")
	require.Len(t, web.Asked(), 2)

	require.True(t, cache.store.remove(keyOf("https://b.example.test/file?old")))
	fetching, err := cache.store.claim(t.Context(), keyOf("https://b.example.test/file?old"))
	require.NoError(t, err)
	release, err := url.Parse(site + "/release")
	require.NoError(t, err)
	kept := cache.lookUp(request{method: http.MethodGet, url: release, accept: "*/*"})
	require.NotNil(t, kept, "another client is fetching the file")
	require.NoError(t, kept.Close())
	fetching.discard()

	web.SetDown(true)
	b.get(site + "/release")
	require.Equal(t, "b.example.test", b.onlyFailure().Host, "the old redirect is better than none")
	web.SetDown(false)
	require.Equal(t, "new", b.get(site+"/release").body)
}

// makeOld replaces an answer without a body that matters by one from an hour ago.
func makeOld(t *testing.T, s *store, key string) {
	e, err := s.open(key)
	require.NoError(t, err)
	require.NoError(t, e.Close())
	p, err := s.claim(t.Context(), key)
	require.NoError(t, err)
	e.Fetched = time.Now().Add(-time.Hour)
	e, err = p.commit(e.head)
	require.NoError(t, err)
	require.NoError(t, e.Close())
}
