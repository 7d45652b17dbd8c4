package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
)

func TestARolloutOfAThousandFoldsCanBeRead(t *testing.T) {
	base, ctx := serve(t, made(t, viewtest.ManyFolds(1000, viewtest.Rooms))), browser(t)
	arrivesAt := func(selector string) {
		t.Helper()
		until(t, ctx, `document.readyState == "complete" && ((r) => r && r.top >= 0 && r.top < innerHeight)(document.querySelector("`+selector+`")?.getBoundingClientRect())`)
		require.Less(t, eval[int](t, ctx, `performance.getEntriesByType("navigation")[0].decodedBodySize`), 1_000_000)
	}
	// The link of the table leads to the first difference, which is in fold 900.
	do(t, ctx, chromedp.EmulateViewport(1200, 700), chromedp.Navigate(base+"aaaa/?show=rollouts&q=reward:0"))
	click(t, ctx, ".rollouts a.open")
	arrivesAt("#t1800 i#diff")

	eval[bool](t, ctx, `(location.hash = "t1000.7", true)`)
	arrivesAt("#t1000 .tokens i.diff")
	require.Equal(t, []string{"p"}, shown(t, ctx, "#t1000 i.diff"), "token 7 of: After page 500")

	click(t, ctx, ".show:not([aria-current])")
	arrivesAt("#notes1")
	eval[bool](t, ctx, `(location.hash = "notes1000", true)`)
	arrivesAt("#notes1000")
	require.Equal(t, []string{"999", "1000"}, shown(t, ctx, "#notes1000 .changed > *"))
	click(t, ctx, "#notes1000 .after a")
	arrivesAt("#t2000")
}

func TestALongRecordOpensAtItsLastResult(t *testing.T) {
	run := viewtest.ManyFolds(1, func(member, _ int) viewtest.Fold {
		return viewtest.Fold{Reply: "Next.", Result: strings.Repeat("A line.\n", 200) + "Lisbon", Notes: []string{"Lisbon", "Nothing"}[member]}
	})
	base, ctx := serve(t, made(t, run)), browser(t)
	do(t, ctx, chromedp.Navigate(base+"aaaa/?show=rollouts&q=reward:0"))
	click(t, ctx, ".rollouts a.open")
	until(t, ctx, `document.readyState == "complete" && document.querySelector(".record mark") != null`)
	const isInItsBox = `((word, box) => box.top <= word.top && word.bottom <= box.bottom && box.height < 500)(
		document.querySelector(".record mark").getBoundingClientRect(), document.querySelector(".record:has(mark)").getBoundingClientRect())`
	require.True(t, eval[bool](t, ctx, isInItsBox))
}
