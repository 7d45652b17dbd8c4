package browser

import (
	"bufio"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
)

// interruptTheWait holds a stream of events open while end makes the server end, and then presses Ctrl-C.
func interruptTheWait(t *testing.T, server process, end func()) {
	t.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	client, base := &http.Client{Jar: jar}, "http://"+server.address(t)
	page, err := client.Get(base + "/?key=key")
	require.NoError(t, err)
	require.NoError(t, page.Body.Close())
	stream, err := client.Get(base + "/events")
	require.NoError(t, err)
	defer func() { _ = stream.Body.Close() }()
	end()
	for lines := bufio.NewScanner(stream.Body); lines.Text() != "event: last"; {
		require.True(t, lines.Scan())
	}
	require.NoError(t, server.Process.Signal(os.Interrupt))
	require.ErrorContains(t, server.Wait(), "signal: interrupt")
}

func TestCtrlCEndsTheWaitForABrowser(t *testing.T) {
	t.Parallel()
	focus := program(t)
	server := start(t, focus, "key", "view", made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 2}), "--addr", "127.0.0.1:0")
	interruptTheWait(t, server, func() { require.NoError(t, server.Process.Signal(os.Interrupt)) })

	file, finish := heldJob(t, new(atomic.Int32))
	job := start(t, focus, "key", "run", file, "--out", filepath.Join(t.TempDir(), "run"), "--view=127.0.0.1:0")
	interruptTheWait(t, job, finish)
}

func TestATabWithoutTheStreamAsksAgain(t *testing.T) {
	t.Parallel()
	base, ctx := serve(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 2})), browser(t)
	do(t, ctx, chromedp.Navigate("about:blank"))
	openTab(t, ctx, base+"aaaa/")
	tab := openTab(t, ctx, base+"aaaa/")
	eval[bool](t, tab, `(() => {
		const working = fetch;
		window.fetch = () => (window.fetch = working, Promise.reject(new Error("no answer")));
		newest = undefined;
		catchUp();
		return true;
	})()`)
	until(t, tab, `newest?.runs && !trouble`)

	t.Log("the last news does not make the state of an ended job unknown")
	require.Equal(t, "loading", eval[string](t, tab, `(() => {
		const state = Object.assign(document.querySelector(".title .state"), { className: "state on", textContent: "loading" });
		sayTrouble("ended");
		return state.textContent;
	})()`))
}
