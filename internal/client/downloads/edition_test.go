package downloads

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
)

func TestATaskKeepsItsEdition(t *testing.T) {
	config := Config{Dir: t.TempDir()}
	running := openCache(t, config).Editions()
	other := openCache(t, config).Editions()
	require.Equal(t, firstEdition, running.Of("a"))
	require.NoError(t, other.Set("a", 7))
	require.Equal(t, firstEdition, running.Of("a"))
	require.EqualValues(t, 7, openCache(t, config).Editions().Of("a"))
	require.Equal(t, firstEdition, other.Of("b"))

	require.NoError(t, os.Mkdir(other.dir+"/b", 0o700))
	require.ErrorContains(t, other.Set("b", 7), "sandbox.dir")
	require.Equal(t, firstEdition, other.Of("b"))
}

func TestALongJobBeginsAnEditionEachDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Editions{dir: t.TempDir(), opened: time.Now()}
		failed := e.Newest() - 1
		require.NoError(t, e.SetFailed("a", failed))
		time.Sleep(23 * time.Hour)
		require.Equal(t, editionAt(e.opened), e.Newest())
		require.Equal(t, failed, e.Renewal("a"))
		time.Sleep(time.Hour)
		require.Equal(t, e.Newest(), e.Renewal("a"))
		require.Equal(t, editionAt(time.Now()), e.Newest())
	})
}

func TestAFileBehindASignedRedirect(t *testing.T) {
	sites := http.NewServeMux()
	sites.HandleFunc("a.example.test/", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://b.example.test"+r.URL.Path+"?"+rand.Text(), http.StatusFound)
	})
	sites.HandleFunc("b.example.test/", sized)
	web := downloadstest.Start(t, sites)
	const fileInfo = "application/vnd.xet-fileinfo+json" // as in huggingface_hub 2.8
	accept := map[string]string{http.MethodHead: "Accept: " + fileInfo, http.MethodGet: "Accept: */*"}
	for _, c := range []struct {
		name, path string
		// second is the method for the target of the redirect. The first is HEAD.
		second  string
		edition Edition
		asked   int
	}{
		{"huggingface_hub", "/100", http.MethodGet, firstEdition, 0},
		{"curl -IL", "/100", http.MethodHead, firstEdition, 0},
		{"a later edition renews a small file", "/100", http.MethodGet, 1, 2},
		{"and shares a large one", "/101", http.MethodGet, 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			cache := openCache(t, Config{})
			cache.maxIndex = 100
			download := func(edition Edition) []string {
				b := newBrowser(t, cache, Client{Edition: edition})
				b.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
				target := b.do(http.MethodHead, site+c.path, "", accept[http.MethodHead]).header.Get("Location")
				require.Equal(t, http.StatusOK, b.do(c.second, target, "", accept[c.second]).status)
				return web.Asked()
			}
			require.Len(t, download(firstEdition), 2)
			redirect, failed := readRequest(httptest.NewRequest(http.MethodHead, site+c.path, nil))
			require.Nil(t, failed)
			redirect.accept = fileInfo
			makeOld(t, cache.store, redirect.key())
			require.Len(t, download(c.edition), c.asked)
		})
	}
}
