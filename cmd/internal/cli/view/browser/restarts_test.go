package browser

import (
	"context"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view"
	"focus/cmd/internal/cli/view/viewtest"
)

// serveFolder shows whatever a folder has, and does not wait for an index.
func serveFolder(t *testing.T, dir string) string {
	t.Helper()
	pages, err := view.New(view.Config{Runs: []string{dir}})
	require.NoError(t, err)
	server := httptest.NewServer(pages)
	t.Cleanup(func() {
		server.CloseClientConnections()
		pages.Stop()
		server.Close()
		pages.Close()
	})
	return server.URL + "/"
}

// untilTexts waits until the elements of a loaded page have these texts, which are joined by "|".
func untilTexts(t *testing.T, ctx context.Context, selector, want string) {
	t.Helper()
	until(t, ctx, `document.readyState == "complete" && [...document.querySelectorAll('`+selector+`')].map((e) => e.innerText.replace(/\s+/g, " ").trim()).join("|") == "`+want+`"`)
}

func TestAPageFollowsATrainingThroughItsRestart(t *testing.T) {
	out := t.TempDir()
	base, ctx := serveFolder(t, out), browser(t)
	do(t, ctx, chromedp.EmulateViewport(1280, 800), chromedp.Navigate(base))
	until(t, ctx, `document.querySelector("main").innerText.includes("There is no run in")`)

	t.Log("the first run appears, and then the one that goes on from its step 4")
	require.NoError(t, viewtest.TrainingRun{Name: "train-1", First: 1, Last: 7, Evaluated: []int{0, 4, 6}}.Write(out))
	untilTexts(t, ctx, "h1", "train-1")
	untilTexts(t, ctx, ".total", "7 tasks")
	eval[bool](t, ctx, `window.isSamePage = true`)
	require.NoError(t, viewtest.TrainingRun{Name: "train-2", First: 5, Last: 6, After: "train-1", Reward: 1, Evaluated: []int{6}}.Write(out))
	untilTexts(t, ctx, "#restarts tbody tr", "train-1 1 1 to 4 5 to 7|train-2 5 5 to 6 none train-1")
	untilTexts(t, ctx, "h1", "train-1 to train-2")
	untilTexts(t, ctx, "#fresh > .facts div:first-child small:first-of-type", "4 of 12")
	require.True(t, eval[bool](t, ctx, `window.isSamePage`))
	require.Equal(t, []float64{225, 210}, eval[[]float64](t, ctx, `[...document.querySelectorAll("#fresh > .curves .restart")].map((e) => e.x1.baseVal.value)`),
		"between the steps 4 and 5, on an axis from step 0 and on one from step 1")
	require.Equal(t, []int{3, 6}, eval[[]int](t, ctx, `[...document.querySelectorAll("#fresh > .curves polyline")].map((e) => e.points.length)`))

	t.Log("a click on step 5 leads to the rollouts that count")
	at := eval[[]float64](t, ctx, `(() => {
		const line = document.querySelectorAll("polyline")[1], point = line.points[4].matrixTransform(line.getScreenCTM());
		return [point.x, point.y + 5];
	})()`)
	do(t, ctx, chromedp.MouseClickXY(at[0], at[1]))
	untilTexts(t, ctx, ".rollouts .prompt", "Step 5 of train-2.|Step 5 of train-2.")
	click(t, ctx, ".rollouts a.open")
	untilTexts(t, ctx, "h1", "Step 5 of train-2.")
	click(t, ctx, "#tree")
	until(t, ctx, `location.pathname.includes("/tree/") && document.querySelector("main")?.innerText.includes("Answer 1 of train-2.")`)

	do(t, ctx, chromedp.Navigate(base))
	click(t, ctx, "#restarts summary a")
	untilTexts(t, ctx, ".tasks .step-of", "rolled back 5|rolled back 6|rolled back 7")

	t.Log("evaluations of both runs are compared, and the page of one has only its own figures")
	click(t, ctx, "a.compare")
	until(t, ctx, `document.querySelector(".verdictline")?.innerText.includes("the mean reward of step 6 is 1")`)
	click(t, ctx, "thead th:nth-child(2) a")
	untilTexts(t, ctx, "#fresh > .facts div:first-child small:first-of-type", "0 of 2")
	require.NotContains(t, eval[string](t, ctx, `location.href + document.querySelector("#q").value + document.querySelector("main").innerText`), "draw")
	require.Len(t, shown(t, ctx, ".tasks tbody tr"), 1)

	t.Log("a fresh training and another run join the list")
	require.NoError(t, viewtest.TrainingRun{Name: "train-3", First: 1, Last: 2}.Write(out))
	until(t, ctx, `(fetch("../events?once").then((a) => a.json()).then((all) => window.hasBoth = Object.keys(all).some((name) => name.startsWith("aaaaaaaa-"))), window.hasBoth)`)
	do(t, ctx, chromedp.Navigate(base))
	require.NoError(t, viewtest.Run{ID: "bbbbbbbbbb", Tasks: 1, Size: 2}.Write(filepath.Join(out, "baseline")))
	untilTexts(t, ctx, "tbody a.open", "train-1 to train-2|train-3|baseline")
	untilTexts(t, ctx, "tbody td:nth-child(2)", "6 (1 restart)|2|–")
}
