package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
)

// resampled has 100 probes after each of 16 sentences. The ninth decides.
func resampled(tree viewtest.Sentences) {
	for n := range int32(16) {
		tree.Say(n, fmt.Sprintf("Sentence %d. ", n+1))
	}
	tree.End(16, "Wrong.", 0)
	for n := range 16 {
		tree.Probe(int32(n+1), 100, []int{80, 3}[n/8]+n%3)
	}
}

// bushy has 4 × 4 × 100 leaves.
func bushy(tree viewtest.Sentences) {
	for range 4 {
		first := tree.Say(0, "First. ")
		for range 4 {
			second := tree.Say(first, "Second. ")
			for i := range 100 {
				tree.End(second, "Third.", float64(i%2))
			}
		}
	}
}

func TestTreesOf1600Leaves(t *testing.T) {
	base := serve(t, made(t, viewtest.SentenceRun("aaaaaaaaaa", resampled)), made(t, viewtest.SentenceRun("bbbbbbbbbb", bushy)))
	ctx := browser(t)
	do(t, ctx, chromedp.EmulateViewport(1280, 900), chromedp.Navigate(base))
	const shown = `[...document.querySelectorAll(".edge")].filter((e) => e.checkVisibility()).length`
	for _, c := range []struct {
		run   string
		boxes int
		// place says where the child b is drawn from its parent a.
		place string
	}{
		{"bbbb", 1 + 4 + 16, "b.left > a.right && b.top == a.top"},
		{"aaaa", 1 + 17, "b.left == a.left && b.top > a.bottom"},
	} {
		within(t, "a tree of 1,600 leaves", time.Second, painted(t, ctx, base+c.run+"/tree/task-0"))
		require.Equal(t, c.boxes, eval[int](t, ctx, shown))
		require.True(t, eval[bool](t, ctx, `((a, b) => `+c.place+`)(n1.getBoundingClientRect(), n2.getBoundingClientRect())`), c.place)
		require.Less(t, eval[int](t, ctx, `document.body.scrollHeight`), 2*900)
		click(t, ctx, ".tree summary")
		require.Equal(t, c.boxes+100, eval[int](t, ctx, shown))
		require.Zero(t, eval[int](t, ctx, `((e) => e.scrollWidth - e.clientWidth)(document.querySelector(".tree"))`))
		click(t, ctx, ".tree summary")
	}
	coloured := func(selector string) []string {
		return eval[[]string](t, ctx, `[...document.querySelectorAll("`+selector+`")]
			.filter((e) => e.checkVisibility() && /, 0\.\d+\)/.test(getComputedStyle(e).backgroundColor)).map((e) => e.textContent.trim())`)
	}
	require.Equal(t, []string{"Sentence 9."}, coloured(".edge .open"))
	require.Contains(t, eval[string](t, ctx, `document.querySelector(".tree summary").textContent`), "100 probes success 80 of 100")

	t.Log("the keys pass over a closed bundle")
	do(t, ctx, chromedp.KeyEvent("jjjj\r"))
	until(t, ctx, `location.search == "?at=2"`)

	t.Log("the deciding sentence is on the first screen of the rollout")
	click(t, ctx, "#through")
	until(t, ctx, `document.readyState == "complete" && document.querySelector(".values")`)
	require.Equal(t, []string{"Sentence 9."}, coloured(".said"))
	require.Equal(t, []string{"Sentence 9. <|end|>"}, coloured(".step[id] .reply"))
	require.Less(t, eval[float64](t, ctx, `document.querySelector(".largest").getBoundingClientRect().bottom`), 900.0)

	t.Log("a probe leads to its place in the tree")
	do(t, ctx, chromedp.Navigate(base+"aaaa/rollout/node-1500"))
	click(t, ctx, "#tree")
	until(t, ctx, `document.querySelector("#n1500[aria-current]:target")?.checkVisibility()`)
}
