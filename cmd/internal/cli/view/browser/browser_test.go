package browser

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view"
	"focus/cmd/internal/cli/view/viewtest"
	"focus/internal/testkit/slowtest"
)

// browser starts Chromium, and returns a context for its first tab.
func browser(t *testing.T) context.Context {
	t.Helper()
	path := os.Getenv("FOCUS_CHROMIUM")
	for _, name := range []string{"chromium-headless-shell", "chromium", "google-chrome"} {
		if found, err := exec.LookPath(name); path == "" && err == nil {
			path = found
		}
	}
	if path == "" {
		t.Skip("there is no Chromium; name one with FOCUS_CHROMIUM")
	}
	// In a container, the tests run as root.
	ctx, stop := chromedp.NewExecAllocator(slowtest.Context(t), append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox)...)
	t.Cleanup(stop)
	ctx, stop = chromedp.NewContext(ctx)
	t.Cleanup(stop)
	return ctx
}

// serve shows runs on a free port and returns the address of the list.
func serve(t *testing.T, dirs ...string) string {
	t.Helper()
	pages, err := view.New(view.Config{Runs: dirs, Tokenizer: func(hash string) view.Tokenizer { return viewtest.Letters{} }})
	require.NoError(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := &http.Server{Handler: pages}
	done := make(chan error, 1)
	go func() { done <- server.Serve(ln) }()
	t.Cleanup(func() {
		pages.Stop()
		_ = server.Close()
		<-done
		pages.Close()
	})
	base := "http://" + ln.Addr().String() + "/"
	for _, run := range []string{"aaaa/", "bbbb/"}[:len(dirs)] {
		for text := "Reading the index"; strings.Contains(text, "Reading the index"); {
			resp, err := http.Get(base + run)
			require.NoError(t, err)
			b, err := io.ReadAll(resp.Body)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			text = string(b)
		}
	}
	return base
}

func made(t *testing.T, r viewtest.Run) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, r.Write(dir))
	return dir
}

func do(t *testing.T, ctx context.Context, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	require.NoError(t, chromedp.Do(ctx, steps...))
}

func eval[T any](t *testing.T, ctx context.Context, js string) T {
	t.Helper()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](js))
	require.NoError(t, err, js)
	return v
}

// until waits until an expression is true, also on the next page.
func until(t *testing.T, ctx context.Context, js string) {
	t.Helper()
	slowtest.WaitUntil(t, "this is true: "+js, func() bool {
		// While a page is left, there is nothing that could evaluate the expression.
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("!!("+js+")"))
		require.NoError(t, ctx.Err(), "the browser has ended before this was true: %s", js)
		return ok && err == nil
	})
}

// click clicks on an element as a script does, which needs no picture of the whole page.
func click(t *testing.T, ctx context.Context, selector string) {
	t.Helper()
	until(t, ctx, `document.readyState == "complete" && document.querySelector('`+selector+`')`)
	eval[bool](t, ctx, `(document.querySelector('`+selector+`').click(), true)`)
}

// painted opens a page and returns the milliseconds until it was painted.
func painted(t *testing.T, ctx context.Context, url string) time.Duration {
	t.Helper()
	eval[bool](t, ctx, `(location.href = "`+url+`", true)`)
	until(t, ctx, `location.href == "`+url+`" && document.readyState == "complete"`)
	until(t, ctx, `performance.getEntriesByName("first-contentful-paint").length > 0`)
	return time.Duration(eval[float64](t, ctx, `performance.getEntriesByName("first-contentful-paint")[0].startTime`) * float64(time.Millisecond))
}

// slow turns on the test of a large run.
var slow = os.Getenv("FOCUS_SLOW_TESTS") != ""

// within prints how long something took, and checks the limit with FOCUS_TIME_LIMITS. On a machine with other
// work, each limit grows with the number of processes that wait for a processor.
func within(t *testing.T, what string, limit, took time.Duration) {
	t.Helper()
	load := 1.0
	if b, err := os.ReadFile("/proc/loadavg"); err == nil {
		if one, err := strconv.ParseFloat(strings.Fields(string(b))[0], 64); err == nil {
			load = max(1, one/float64(runtime.NumCPU()))
		}
	}
	t.Logf("%s: %v, limit %v, load %.1f", what, took.Round(time.Millisecond), limit, load)
	if os.Getenv("FOCUS_TIME_LIMITS") != "" {
		require.Less(t, took, time.Duration(float64(limit)*load), what)
	}
}

// typical returns the median of five tries.
func typical(try func() time.Duration) time.Duration {
	return median([]time.Duration{try(), try(), try(), try(), try()})
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2]
}

func program(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("FOCUS_PROGRAM"); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), "focus")
	build := exec.Command("go", "build", "-o", path, "./cmd/focus")
	build.Dir = "../../../../.."
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return path
}
