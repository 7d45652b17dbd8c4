package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// asRunning holds the lock of a run, as its job would.
func asRunning(t *testing.T, dir string) {
	t.Helper()
	lock, err := rundir.Lock(dir)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, lock.Close()) })
}

func TestNewWarningsDoNotScrollThePage(t *testing.T) {
	t.Parallel()
	dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 40, Size: 2, Open: true})
	asRunning(t, dir)
	base, ctx := serve(t, dir), browser(t)
	do(t, ctx, chromedp.EmulateViewport(1280, 800), chromedp.Navigate(base+"aaaa/"))
	const row = `document.querySelectorAll(".tasks a.open")[15].getBoundingClientRect().top`
	// A worker that has failed brings two warnings, and one that is up takes them away.
	for i, c := range []struct {
		name, state string
		scrollY     int
	}{{"at the top", "failed", 0}, {"with the numbers in sight", "up", 30}, {"in the table", "failed", 900}} {
		eval[bool](t, ctx, fmt.Sprintf(`(scrollTo(0, %d), true)`, c.scrollY))
		top, height := eval[float64](t, ctx, row), eval[int](t, ctx, `document.querySelector("#fresh").offsetHeight`)
		require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: 20, InFlight: int64(70 + i), Workers: []rundir.Worker{{Name: "w", State: c.state}}}))
		says(t, ctx, ".facts", fmt.Sprint("in flight ", 70+i))
		require.NotEqual(t, height, eval[int](t, ctx, `document.querySelector("#fresh").offsetHeight`), c.name)
		if c.name == "in the table" {
			require.InDelta(t, top, eval[float64](t, ctx, row), 1, "the row that is read stays where it is")
		} else {
			require.Equal(t, c.scrollY, eval[int](t, ctx, `scrollY`), c.name)
		}
	}

	t.Log("a job that hangs changes no file, and still gets its warning")
	last := time.Now().Add(-8 * time.Second)
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: 21}))
	require.NoError(t, os.Chtimes(filepath.Join(dir, "metrics.jsonl"), last, last))
	says(t, ctx, ".alarms", "has written no metrics")
}

func TestTheNewestStepIsNotWrittenYet(t *testing.T) {
	t.Parallel()
	var trees []rollout.TreeID
	dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 3, Size: 2, ShardBytes: 1, Open: true, Edit: func(_ int, tree *dataset.Tree) {
		trees = append(trees, tree.ID)
	}})
	for i := range trees {
		step := rundir.Step{Updates: i, Version: rollout.PolicyVersion(fmt.Sprint(i)), Taken: trees[i : i+1], Metrics: map[string]float64{"reward/mean_with_dropped": float64(i)}}
		require.NoError(t, step.AppendTo(dir, 0))
	}
	path := filepath.Join(dir, "manifest.json")
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	cut := strings.LastIndex(string(whole), "    {\n      \"name\": \"shards/samples")
	require.NoError(t, os.WriteFile(path, []byte(strings.TrimRight(string(whole[:cut]), ",\n ")+"\n]}"), 0o600))
	asRunning(t, dir)
	base, ctx := serve(t, dir), browser(t)

	do(t, ctx, chromedp.Navigate(base+"aaaa/?show=rollouts&q=step:2"))
	require.Len(t, shown(t, ctx, ".rollouts a.open, .unwritten"), 2)
	eval[bool](t, ctx, `(location.href = [...document.querySelectorAll("#fresh > .curves a:has(.strip)")].at(-1).getAttribute("href"), true)`)
	says(t, ctx, ".unwritten", "The rollouts of 1 group of these steps are not written yet.")
	says(t, ctx, "td.none", "not written yet")

	withRows := openTab(t, ctx, base+"aaaa/?show=rollouts&q=step:>=2")
	says(t, withRows, ".unwritten", "not written yet")

	t.Log("the rows come by themselves, and what the reader is typing stays")
	do(t, ctx, chromedp.Focus("#q"), chromedp.KeyEvent("x"))
	typed := eval[string](t, ctx, `document.querySelector("#q").value`)
	require.Contains(t, typed, "x")
	require.NoError(t, os.WriteFile(path+".new", whole, 0o600))
	require.NoError(t, os.Rename(path+".new", path))
	until(t, ctx, `document.querySelectorAll(".rollouts a.open").length == 2 && !document.querySelector(".unwritten")`)
	require.Equal(t, typed, eval[string](t, ctx, `document.activeElement.value`))

	t.Log("the note also goes from a page whose table stays as it is")
	until(t, withRows, `!document.querySelector(".unwritten")`)
}

func TestLinksKeepWhatTheReaderChose(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("Some words.\n", 30)
	base := serve(t, made(t, viewtest.Run{
		ID: "aaaaaaaaaa", Tasks: 2, Size: 4, Fold: true,
		Text: func(int, int) [4]string { return [4]string{"Why?", long, long, long + long} },
		Edit: func(task int, tree *dataset.Tree) {
			if task == 0 {
				tree.Nodes[1].State.Last().Transition.Outcome = nil
			}
		},
	}))
	ctx := browser(t)
	arrive := func(js string) {
		t.Helper()
		until(t, ctx, `document.readyState == "complete" && `+js)
	}
	table := base + "aaaa/?q=task%3Atask-1&sort=-tokens"
	do(t, ctx, chromedp.EmulateViewport(1280, 500), chromedp.Navigate(base+"aaaa/"))

	t.Log("the mark of a rollout without a reward is as high as the others")
	require.Equal(t, eval[int](t, ctx, `document.querySelector(".mark.bad").offsetHeight`), eval[int](t, ctx, `document.querySelector(".mark.none").offsetHeight`))

	t.Log("u leads back to the table, also by way of the tree")
	do(t, ctx, chromedp.Navigate(table))
	others := eval[[]string](t, ctx, `[...document.querySelectorAll("a.mark")].map((a) => a.pathname.split("/").pop())`)
	click(t, ctx, "a.mark.bad")
	arrive(`location.pathname.includes("/rollout/")`)
	do(t, ctx, chromedp.KeyEvent("t"))
	arrive(`location.pathname.includes("/tree/")`)
	do(t, ctx, chromedp.KeyEvent("u"))
	arrive(`location.href == "` + table + `"`)

	t.Log("the colours and the notes keep the rollout on the right")
	do(t, ctx, chromedp.Navigate(base+"aaaa/rollout/"+others[1]+"?q=reward:0&with="+others[3]))
	do(t, ctx, chromedp.KeyEvent("c"))
	arrive(`location.search.includes("colour=")`)
	colour := shown(t, ctx, ".colour[aria-current]")
	says(t, ctx, ".heads", others[3][:8])
	do(t, ctx, chromedp.KeyEvent("o"))
	arrive(`location.search.includes("show=notes")`)
	do(t, ctx, chromedp.KeyEvent("o"))
	arrive(`document.querySelector(".heads")`)
	says(t, ctx, ".heads", others[3][:8])
	require.Equal(t, colour, shown(t, ctx, ".colour[aria-current]"))

	t.Log("a link leads to a place below the sticky headings")
	click(t, ctx, "#t2 > h3 a")
	arrive(`location.hash == "#t2" && scrollY > 0`)
	require.GreaterOrEqual(t, eval[float64](t, ctx, `document.querySelector("#t2").getBoundingClientRect().top - document.querySelector(".heads").getBoundingClientRect().bottom`), 0.0)

	t.Log("u takes the query of an address that did not come from the table")
	do(t, ctx, chromedp.KeyEvent("u"))
	arrive(`document.querySelector("#q")?.value == "reward:0"`)
}
