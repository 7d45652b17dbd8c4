package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
)

// linesOfNames returns, for each visible name that ends in _order, the number of lines on which the browser has drawn it.
const linesOfNames = `(() => {
	const lines = [], texts = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
	while (texts.nextNode()) {
		for (const name of texts.currentNode.data.matchAll(/\w+_order/g)) {
			const range = new Range();
			range.setStart(texts.currentNode, name.index);
			range.setEnd(texts.currentNode, name.index + name[0].length);
			lines.push(new Set([...range.getClientRects()].map((r) => r.top)).size);
		}
	}
	return lines.filter((n) => n > 0);
})()`

func TestANameStaysOnOneLine(t *testing.T) {
	base := serve(t, made(t, viewtest.Run{
		ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Tool: "lookup_customer_order", Refuse: func(int, int) bool { return true },
		Text: func(int, int) [4]string {
			return [4]string{"Where is it?", "I look.", "Sent.", "cancel_customer_order"}
		},
		Edit: func(_ int, tree *dataset.Tree) { tree.Task.Meta = []byte(`{"customer_order": 7}`) },
	}))
	ctx := browser(t)
	do(t, ctx, chromedp.Navigate(base+"aaaa/"))
	rollout := eval[string](t, ctx, `document.querySelector(".tasks a.open").href`)
	for _, width := range []int64{1400, 400} {
		for _, url := range []string{rollout, base + "aaaa/", base + "aaaa/?show=mistakes"} {
			do(t, ctx, chromedp.EmulateViewport(width, 900), chromedp.Navigate(url))
			lines := eval[[]int](t, ctx, linesOfNames)
			require.NotEmpty(t, lines, url)
			for _, n := range lines {
				require.Equal(t, 1, n, "%s at a width of %d", url, width)
			}
			require.True(t, eval[bool](t, ctx, `document.documentElement.scrollWidth <= innerWidth`), "%s is wider than %d", url, width)
		}
	}
}

func TestTheTimingsBelowTheTableAreUpdated(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Open: true})
	base, ctx := serve(t, dir), browser(t)
	do(t, ctx, chromedp.Navigate(base+"aaaa/"))
	until(t, ctx, `newest`) // the page has had its first event
	p := rundir.Progress{Elapsed: 20}
	p.Seconds.Rollouts = 1
	p.Seconds.Mean.Reward = 9
	p.Seconds.Slowest.Reward = 9
	require.NoError(t, viewtest.Measure(dir, p))
	until(t, ctx, `document.querySelector("main > #below #seconds")`)
	require.Len(t, shown(t, ctx, "#seconds"), 1)
}
