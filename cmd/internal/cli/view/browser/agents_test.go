package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
)

func TestAgentsStandSideBySide(t *testing.T) {
	base, ctx := serve(t, made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Agents: []string{"a", "b", "c", "d", "e"}})), browser(t)
	do(t, ctx, chromedp.Navigate(base+"aaaa/?show=rollouts"))
	click(t, ctx, "a.open")
	until(t, ctx, `location.pathname.includes("rollout/") && document.readyState == "complete"`)
	boxes := eval[[][]float64](t, ctx, `[...document.querySelectorAll(".lane")].map((e) => e.getBoundingClientRect()).map((r) => [r.left, r.right, r.top])`)
	require.Len(t, boxes, 6)
	for i, box := range boxes[1:] {
		require.GreaterOrEqual(t, box[0], boxes[i][1], "each agent is to the right of the one before")
		require.Equal(t, boxes[0][2], box[2])
	}
	require.Contains(t, eval[string](t, ctx, `document.querySelector(".lane").innerText`), "main agent")
	require.True(t, eval[bool](t, ctx, `document.documentElement.scrollWidth <= innerWidth`), "many agents scroll in their own box")
}
