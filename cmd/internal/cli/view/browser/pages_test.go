package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
)

func TestALongRolloutIsFastAndWhole(t *testing.T) {
	long := strings.Repeat("word ", 32_000/5) + "lastword"
	line := strings.Repeat("x", 1<<20) + " veryend"
	base := serve(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Text: func(int, int) [4]string { return [4]string{"a", long, line, "b"} }}))
	ctx := browser(t)
	do(t, ctx, chromedp.Navigate(base))
	url := eval[string](t, ctx, `document.querySelector(".tasks a.open").href`)
	within(t, "32,000 tokens and a line of 1 MB", 500*time.Millisecond, typical(func() time.Duration { return painted(t, ctx, url) }))
	require.Greater(t, eval[int](t, ctx, `document.querySelectorAll(".tokens i").length`), 32_000)
	for _, word := range []string{"lastword", "veryend"} {
		require.True(t, eval[bool](t, ctx, `getSelection().removeAllRanges(), find("`+word+`")`), "the browser finds %s", word)
	}
	click(t, ctx, "a.more")
	until(t, ctx, `document.querySelectorAll(".tool .text").length > 2`)
}

func TestHostileTextDoesNothing(t *testing.T) {
	const bad = `<script>alert(1)</script><img src="http://example.com/x" onerror="alert(1)"><a href="javascript:alert(1)">x</a>` + "\x1b[2J\x00\u202e"
	base := serve(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Name: "<b onclick=alert(1)>", Tasks: 2, Size: 2, Text: func(int, int) [4]string { return [4]string{bad, bad, bad, bad} }}))
	ctx := browser(t)
	var mu sync.Mutex
	var seen []string
	note := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, fmt.Sprintf(format, args...))
	}
	do(t, ctx, chromedp.Navigate("about:blank"))
	require.NoError(t, chromedp.Listen(ctx, func(ev any) {
		switch e := ev.(type) {
		case *page.EventJavascriptDialogOpening:
			note("dialog %s", e.Message)
		case *network.EventRequestWillBeSent:
			if !strings.HasPrefix(e.Request.URL, base) {
				note("request %s", e.Request.URL)
			}
		}
	}))
	_, err := chromedp.Call(ctx, network.Enable, network.EnableParams{})
	require.NoError(t, err)
	for _, path := range []string{"aaaa/", "aaaa/tree/task-1?at=1&x=2", "aaaa/?q=%22onerror%22", "aaaa/?q=%3Cimg%20src=x%3E:1"} {
		do(t, ctx, chromedp.Navigate(base+path))
		// Policy reports reach the page as events, also those from before this listener.
		require.Zero(t, eval[int](t, ctx, `(() => { let n = 0; new ReportingObserver((all) => n += all.length, { types: ["csp-violation"], buffered: true }).observe(); return n })()`))
		require.Zero(t, eval[int](t, ctx, `document.querySelectorAll("img, main script, [onclick], [href^=javascript]").length`), path)
	}
	click(t, ctx, ".brand")
	until(t, ctx, `!location.search`) // the page that is left has such links too
	click(t, ctx, ".tasks a.open")
	until(t, ctx, `document.querySelector(".talk")`)
	require.Contains(t, eval[string](t, ctx, `document.querySelector(".tool .text").textContent`), `<script>alert(1)</script>`)
	require.Contains(t, eval[string](t, ctx, `document.querySelector(".tokens").textContent`), "␛[2J␀<U+202E>")
	mu.Lock()
	defer mu.Unlock()
	require.Empty(t, seen)
}

// New numbers must appear while the text that is read does not move.
func TestLiveUpdates(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 30, Size: 2, ShardBytes: 1 << 14, Open: true})
	path := filepath.Join(dir, "manifest.json")
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	cut := strings.LastIndex(string(whole), `    {
      "name": "shards/samples`)
	require.NoError(t, os.WriteFile(path, []byte(strings.TrimRight(string(whole[:cut]), ",\n ")+"\n]}"), 0o600))

	base := serve(t, dir)
	ctx := browser(t)
	do(t, ctx, chromedp.EmulateViewport(1000, 500), chromedp.Navigate(base+"aaaa/"))
	before := eval[string](t, ctx, `document.querySelector("#fresh").textContent`)
	eval[bool](t, ctx, `(() => { const row = document.querySelectorAll(".tasks a.open")[8]; row.scrollIntoView({ behavior: "instant" }); getSelection().selectAllChildren(row); return true })()`)
	const where = `document.querySelectorAll(".tasks a.open")[8].getBoundingClientRect().top`
	top, selected := eval[float64](t, ctx, where), eval[string](t, ctx, `getSelection().toString()`)
	require.NotEmpty(t, selected)

	at := time.Now()
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: 777}))
	until(t, ctx, `document.querySelector("#fresh").textContent.includes("12 min 57 s")`)
	within(t, "a new line of metrics", 2*time.Second, time.Since(at))
	at = time.Now()
	require.NoError(t, os.WriteFile(path, whole, 0o600))
	until(t, ctx, `document.querySelector("#news")?.textContent.includes("new: show")`)
	within(t, "a new shard", 2*time.Second, time.Since(at))
	require.NotEqual(t, before, eval[string](t, ctx, `document.querySelector("#fresh").textContent`))
	require.InDelta(t, top, eval[float64](t, ctx, where), 1, "the row did not move")
	require.Equal(t, selected, eval[string](t, ctx, `getSelection().toString()`))
}

func TestKeysAreEnough(t *testing.T) {
	base := serve(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 3, Size: 3}))
	ctx := browser(t)
	do(t, ctx, chromedp.Navigate(base+"aaaa/"), chromedp.WaitVisible("#help"))
	press := func(key, want string) {
		t.Helper()
		do(t, ctx, chromedp.KeyEvent(key))
		until(t, ctx, want)
		controlsHaveNames(t, ctx)
	}
	press("j", `document.activeElement.matches(".tasks .open")`)
	press("\r", `location.pathname.includes("/rollout/") && document.readyState == "complete"`)
	first := eval[string](t, ctx, `location.pathname`)
	press("]", `location.pathname != "`+first+`" && document.readyState == "complete"`)
	press("t", `location.pathname.includes("/tree/") && document.readyState == "complete"`)
	press("u", `location.pathname == "/aaaa/" && document.readyState == "complete"`)
	press("/", `document.activeElement.id == "q"`)
	press("j", `document.activeElement.id == "q"`)
}

func controlsHaveNames(t *testing.T, ctx context.Context) {
	t.Helper()
	tree, err := chromedp.Call(ctx, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{})
	require.NoError(t, err)
	n := 0
	for _, node := range tree.Nodes {
		if node.Ignored || node.Role == nil {
			continue
		}
		switch role := string(node.Role.Value); strings.Trim(role, `"`) {
		case "link", "button", "searchbox", "textbox", "DisclosureTriangle":
			n++
			require.NotNil(t, node.Name, "%s", role)
			require.NotEqual(t, `""`, string(node.Name.Value), "%s", role)
		}
	}
	require.Positive(t, n)
}

// Each question has its answer after at most three clicks.
func TestQuestionsTakeThreeClicks(t *testing.T) {
	refuse := func(task, member int) bool { return task == 2 && member == 3 }
	// The question is then the ground truth, and the fold drops it.
	askTruth := func(_ int, tree *dataset.Tree) {
		tree.Task.Truth = []byte(strconv.Quote(tree.Nodes[1].State.Seed[0].Content))
	}
	a := made(t, viewtest.Run{ID: "aaaaaaaaaa", Name: "one", Tasks: 4, Size: 4, Fold: true, Refuse: refuse, Edit: askTruth})
	b := made(t, viewtest.Run{ID: "bbbbbbbbbb", Name: "two", Tasks: 4, Size: 4, Reward: func(int, int) float64 { return 1 }, Edit: askTruth})
	base := serve(t, a, b)
	ctx := browser(t)
	for _, q := range []struct {
		question string
		clicks   []string
		answer   string
	}{
		{"why is reward 0 here", []string{`a.mark.bad`}, `document.querySelector(".pair .tokens") != null`},
		{"beside a success", []string{`.tasks tr:nth-child(2) a.mark.bad`}, `document.querySelector("#diff:target") != null && document.body.textContent.includes("nearest success")`},
		{"which tasks never succeed", []string{`.bars li:first-child a`}, `document.querySelectorAll(".tasks tbody tr").length == 1`},
		{"did the calls parse, and what was the model told", []string{`.tabs a:last-of-type`, `.mistakes a.open`}, `document.querySelector("#t2 #found:target") != null && document.querySelector("#t2").textContent.includes("tool refused")`},
		{"did a fold lose a fact", []string{`a[href*="is%3Afold"]`, `.rollouts a.open`}, `document.querySelector(".step.found .record mark.lost") != null`},
		{"is the run healthy", nil, `document.querySelectorAll(".curves figure").length == 2`}, // 16 rollouts have no curve of rewards
		{"which tokens got which advantage", []string{`.tasks a.open`, `.colour:nth-of-type(2)`}, `document.querySelector(".tokens .c0") != null`},
		{"what changed between two runs", []string{`.brand`, `a[href^="compare/"]`}, `document.body.textContent.includes("On 4 tasks") && document.body.textContent.includes("0.625 higher")`},
		{"where do branches differ", []string{`a[href^="tree/"]`, `.tree li a.open`, `.sib`}, `document.querySelectorAll(".two .pair:first-of-type .tokens, .two .pair .tokens").length >= 2`},
		{"where did the time go", []string{`.tabs a:nth-of-type(3)`}, `document.querySelector("[aria-sort=descending]").textContent == "time"`},
	} {
		require.LessOrEqual(t, len(q.clicks), 3)
		do(t, ctx, chromedp.Navigate(base+"aaaa/"))
		for _, c := range q.clicks {
			click(t, ctx, c)
		}
		t.Log(q.question)
		until(t, ctx, q.answer)
	}
}
