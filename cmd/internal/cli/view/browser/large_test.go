package browser

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
)

// The limits for a run of 100,000 rollouts with 300 tokens each, with the program itself.
func TestALargeRun(t *testing.T) {
	if !slow {
		t.Skip("this writes a run of 100,000 rollouts; set FOCUS_SLOW_TESTS=1")
	}
	focus := program(t)
	ctx := browser(t)
	dir := t.TempDir()
	filler := strings.Repeat("abcdefghi ", 11)
	require.NoError(t, viewtest.Run{ID: "aaaaaaaaaa", Name: "large", Tasks: 12_500, Size: 8, Text: func(task, member int) [4]string {
		return [4]string{fmt.Sprint("task ", task), filler, filler, fmt.Sprint("answer ", member)}
	}}.Write(dir))
	painted(t, ctx, serve(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1}))+"aaaa/") // the browser itself has started

	var server *exec.Cmd
	var base string
	var asked time.Time
	stop := func() {
		require.NoError(t, server.Process.Signal(os.Interrupt))
		require.NoError(t, server.Wait())
	}
	var listening, first []time.Duration
	for i := range 5 {
		if i > 0 {
			stop()
		}
		t.Setenv("XDG_CACHE_HOME", t.TempDir()) // there is no index yet
		started := time.Now()
		server = exec.Command(focus, "view", dir, "--addr", "127.0.0.1:0", "--no-key")
		errs, err := server.StderrPipe()
		require.NoError(t, err)
		require.NoError(t, server.Start())
		if i == 0 {
			t.Cleanup(stop)
		}
		line, err := bufio.NewReader(errs).ReadString('\n')
		require.NoError(t, err)
		listening = append(listening, time.Since(started))
		base = regexp.MustCompile(`http://\S+/`).FindString(line) + "aaaaaaaa/"
		asked = time.Now()
		first = append(first, painted(t, ctx, base))
	}
	within(t, "from the start to an open port", 200*time.Millisecond, median(listening))
	within(t, "first page, without an index", 300*time.Millisecond, median(first))
	until(t, ctx, `document.querySelector(".tasks a.open") && !document.querySelector("#fresh").textContent.includes("Reading the index")`) // the page updates itself
	within(t, "the index from nothing", 15*time.Second, time.Since(asked))
	require.Contains(t, eval[string](t, ctx, `document.querySelector(".facts").textContent`), "100\u202f000")

	list := base + "?show=rollouts&q=reward%3A0&sort=-tokens"
	within(t, "filter and sort, painted", 300*time.Millisecond, typical(func() time.Duration { return painted(t, ctx, list+"&"+strconv.FormatInt(time.Now().UnixNano(), 10)) }))
	within(t, "filter and sort, 95 % of answers", 50*time.Millisecond, answers(t, list))

	var tabs []context.Context
	for range 10 {
		tab, stop := chromedp.NewContext(ctx)
		t.Cleanup(stop)
		do(t, tab, chromedp.Navigate("about:blank"))
		tabs = append(tabs, tab)
	}
	for i, tab := range tabs {
		took := painted(t, tab, base)
		if i == 9 {
			within(t, "the tenth tab", time.Second, took)
		}
	}

	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", server.Process.Pid))
	require.NoError(t, err)
	peak := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(status)
	kb, err := strconv.Atoi(string(peak[1]))
	require.NoError(t, err)
	t.Logf("peak of memory: %d MB", kb>>10)
	require.Less(t, kb>>10, 300)

	kept, err := filepath.Glob(os.Getenv("XDG_CACHE_HOME") + "/focus/index/*.gob")
	require.NoError(t, err)
	require.NotEmpty(t, kept)
	id := eval[string](t, ctx, `new URL(document.querySelector(".rollouts a.open").href).pathname.split("/").pop()`)
	within(t, "focus inspect of one rollout", 100*time.Millisecond, typical(func() time.Duration {
		at := time.Now()
		out, err := exec.CommandContext(t.Context(), focus, "inspect", dir, id, "--json").CombinedOutput()
		require.NoError(t, err, "%s", out)
		return time.Since(at)
	}))
}

// answers returns the time that 95 % of the answers of the server need at most.
func answers(t *testing.T, url string) time.Duration {
	t.Helper()
	var all []time.Duration
	for range 40 {
		at := time.Now()
		resp, err := http.Get(url)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		all = append(all, time.Since(at))
	}
	slices.Sort(all)
	return all[37]
}
