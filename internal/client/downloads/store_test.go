package downloads

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
	"focus/internal/testkit/slowtest"
)

// held is a site that answers when it is released.
type held struct{ asked, release chan struct{} }

func newHeld() held { return held{make(chan struct{}, 100), make(chan struct{})} }

func (h held) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.asked <- struct{}{}
	select {
	case <-h.release:
		_, _ = io.WriteString(w, "late")
	case <-r.Context().Done():
	}
}

// Two caches of one folder share only files and their locks, as two processes do.
func TestCachesOfOneFolderFetchOnce(t *testing.T) {
	slow := newHeld()
	web := downloadstest.Start(t, slow)
	dir := t.TempDir()
	var clients sync.WaitGroup
	for range 2 {
		b := newBrowser(t, openCache(t, Config{Dir: dir}), Client{})
		for range 4 {
			clients.Go(func() { assert.Equal(t, "late", b.get("http://a.example.test").body) })
		}
		slowtest.WaitUntil(t, "a request is open", func() bool { return b.Report().Open })
	}
	close(slow.release)
	clients.Wait()
	require.Len(t, web.Asked(), 1)
}

func TestAnotherClientTakesOverFromOneThatEnds(t *testing.T) {
	slow := newHeld()
	downloadstest.Start(t, slow)
	cache := openCache(t, Config{})
	first := newBrowser(t, cache, Client{})
	second := newBrowser(t, cache, Client{})
	var clients sync.WaitGroup
	clients.Go(func() { assert.NotEqual(t, "late", first.get(site).body) })
	<-slow.asked
	clients.Go(func() { assert.Equal(t, "late", second.get(site).body) })

	part := onlyFile(t, cache)
	require.NoError(t, os.Chtimes(part, time.Time{}, time.Now().Add(time.Hour)))
	require.Empty(t, first.Report().Stalled)
	require.NoError(t, os.Chtimes(part, time.Time{}, time.Now().Add(-stallTime)))
	report := first.Close()
	require.True(t, report.Open)
	require.Len(t, report.Stalled, 1)
	require.Empty(t, report.Failures)

	<-slow.asked
	close(slow.release)
	clients.Wait()
	require.Empty(t, second.Report().Failures)
}

func onlyFile(t *testing.T, cache *Cache) string {
	files, err := filepath.Glob(filepath.Join(cache.store.dir, "*"))
	require.NoError(t, err)
	require.Len(t, files, 1)
	return files[0]
}

func TestADamagedAnswerIsFetchedAgain(t *testing.T) {
	web := downloadstest.Start(t, says("hello"))
	cache := openCache(t, Config{})
	b := newBrowser(t, cache, Client{})
	b.get(site)
	file := onlyFile(t, cache)
	whole, err := os.ReadFile(file)
	require.NoError(t, err)
	for _, c := range []struct{ name, path, content string }{
		{"empty", file, ""},
		{"without its end", file, string(whole[:len(whole)-1])},
		{"without its start", file, string(whole[1:])},
		{"zeros", file, strings.Repeat("\x00", len(whole))},
		{"the part of a process that was killed", file + partSuffix, strings.Repeat("old", 1000)},
	} {
		t.Run(c.name, func(t *testing.T) {
			web.Asked()
			require.NoError(t, os.Remove(file))
			require.NoError(t, os.WriteFile(c.path, []byte(c.content), 0o600))
			require.Equal(t, "hello", b.get(site).body)
			require.Equal(t, "hello", b.get(site).body)
			require.Len(t, web.Asked(), 1)
			require.Equal(t, file, onlyFile(t, cache))
		})
	}
}

// sized answers /N with N bytes. With a query it does not say their number first.
func sized(w http.ResponseWriter, r *http.Request) {
	size, _ := strconv.ParseInt(r.URL.Path[1:], 10, 64)
	if r.URL.RawQuery == "" {
		w.Header().Set("Content-Length", r.URL.Path[1:])
	}
	_, _ = io.CopyN(w, zeros{}, size)
}

type zeros struct{}

func (zeros) Read(into []byte) (int, error) {
	clear(into)
	return len(into), nil
}

func TestTheCacheKeepsItsBound(t *testing.T) {
	web := downloadstest.Start(t, http.HandlerFunc(sized))
	const bound = 400_000
	cache := openCache(t, Config{MaxBytes: bound})
	require.NoError(t, os.WriteFile(cache.store.path("killed"+partSuffix), make([]byte, bound/2), 0o600))
	b := newBrowser(t, cache, Client{})
	const favourite = site + "/100000"
	b.get(favourite)
	for i := range 6 {
		// The clock of a file system has coarse steps, so all that was used so far is moved into the past.
		files, err := os.ReadDir(cache.store.dir)
		require.NoError(t, err)
		var used int64
		for _, file := range files {
			info, err := file.Info()
			require.NoError(t, err)
			used += info.Size()
			require.NoError(t, os.Chtimes(cache.store.path(file.Name()), time.Time{}, info.ModTime().Add(-time.Hour)))
		}
		require.LessOrEqual(t, used, int64(bound))
		web.Asked()
		require.Len(t, b.get(favourite).body, 100_000)
		require.Empty(t, web.Asked(), "the file that was used last stays")
		require.Len(t, b.get(site+"/"+strconv.Itoa(100_001+i)).body, 100_001+i)
	}
	require.NoFileExists(t, cache.store.path("killed"+partSuffix))

	for _, address := range []string{site + "/400001", site + "/400001?unknown"} {
		b := newBrowser(t, cache, Client{})
		require.Contains(t, b.get(address).body, "sandbox.cache_gb")
		require.Equal(t, TooLarge, b.onlyFailure().Cause)
	}
}

func TestAFullDiskIsNoAnswer(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip(err)
	}
	downloadstest.Start(t, says("hello"))
	cache := openCache(t, Config{})
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	require.NoError(t, err)
	defer func() { _ = full.Close() }()
	r, failed := readRequest(httptest.NewRequest(http.MethodGet, site, nil))
	require.Nil(t, failed)
	_, failed = cache.upstream.fetch(t.Context(), r, &part{store: cache.store, file: full})
	require.Equal(t, Storage, failed.Cause)
	require.Contains(t, failed.Detail, "no space left")

	require.NoError(t, os.Remove(cache.store.dir))
	b := newBrowser(t, cache, Client{})
	require.Equal(t, http.StatusBadGateway, b.get(site).status)
	require.Equal(t, Storage, b.onlyFailure().Cause)
}

func FuzzReadHead(f *testing.F) {
	f.Add([]byte("a" + `{"Size":1,"Header":{}}` + "\x00\x00\x00\x16"))
	f.Fuzz(func(t *testing.T, content []byte) {
		s := &store{dir: t.TempDir()}
		require.NoError(t, os.WriteFile(s.path("a"), content, 0o600))
		e, err := s.open("a")
		require.NoError(t, err)
		if e != nil {
			require.Less(t, e.Size, int64(len(content)))
			require.NoError(t, e.Close())
		}
	})
}
