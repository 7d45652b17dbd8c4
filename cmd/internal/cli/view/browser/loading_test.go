package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view"
	"focus/cmd/internal/cli/view/viewtest"
)

func TestAFinishedRunLoadsByItself(t *testing.T) {
	long := strings.Repeat("Some words of a long text. ", 10)
	dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 3, Size: 6, ShardBytes: 1, Text: func(task, _ int) [4]string {
		return [4]string{"abc"[task:] + long, "a", "b", long}
	}})
	address, err := url.Parse(serve(t, dir))
	require.NoError(t, err)
	ready := httputil.NewSingleHostReverseProxy(address)

	// The server stuck reads the index while the manifest lacks the last shard, and then stops reading.
	path := filepath.Join(dir, "manifest.json")
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	cut := strings.LastIndex(string(whole), "    {\n      \"name\": \"shards/samples")
	require.NoError(t, os.WriteFile(path, []byte(strings.TrimRight(string(whole[:cut]), ",\n ")+"\n]}"), 0o600))
	stuck, err := view.New(view.Config{Runs: []string{dir}})
	require.NoError(t, err)
	await := func(text string) {
		for page := ""; !strings.Contains(page, text); {
			w := httptest.NewRecorder()
			stuck.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/aaaa/", nil))
			page = w.Body.String()
		}
	}
	await("for 2 tasks")
	stuck.Close()
	require.NoError(t, os.WriteFile(path, whole, 0o600))
	await("Reading the index")

	var opened atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/aaaa/" && !opened.Swap(true) {
			stuck.ServeHTTP(w, r)
			return
		}
		ready.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	ctx := browser(t)
	do(t, ctx, chromedp.EmulateViewport(1300, 1000), chromedp.Navigate("about:blank"))
	eval[bool](t, ctx, `(location.href = "`+front.URL+`/aaaa/", true)`)
	until(t, ctx, `document.querySelectorAll(".tasks tbody tr").length == 3 && document.readyState == "complete"`)
	require.Equal(t, []string{"finished"}, shown(t, ctx, ".state, #news"))

	t.Run("the link to the tree has one line", func(t *testing.T) {
		for _, width := range []int64{1300, 900, 600} {
			do(t, ctx, chromedp.EmulateViewport(width, 1000))
			require.Equal(t, 1, eval[int](t, ctx, `document.querySelector(".tasks a[href^='tree/']").getClientRects().length`), "at %d px", width)
		}
	})
}
