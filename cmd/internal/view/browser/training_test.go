package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/view/viewtest"
	"focus/dataset"
	"focus/rollout"
)

func TestADipOfTheCurveLeadsToItsRollouts(t *testing.T) {
	var trees []rollout.TreeID
	dir := made(t, viewtest.Run{
		ID: "aaaaaaaaaa", Tasks: 8, Size: 2,
		Reward: func(task, member int) float64 { return -0.39 + float64(task*member)/5 },
		Edit: func(_ int, tree *dataset.Tree) {
			trees, tree.Task.Draw = append(trees, tree.ID), 137506062340
		},
	})
	// Task i is in the batch i. The first try of step 3 is rolled back, and the second has the dip.
	for i, s := range []struct {
		life, updates int
		reward        float64
	}{{0, 0, 0.5}, {0, 1, 0.6}, {0, 2, 0.9}, {1, 2, 0.1}, {1, 3, 0.7}, {1, 4, 0.75}} {
		step := rundir.Step{
			Life: s.life, Updates: s.updates, Version: rollout.PolicyVersion(fmt.Sprint(s.updates)), Taken: trees[i : i+1],
			Metrics: map[string]float64{"reward/mean_with_dropped": s.reward},
		}
		if i == 3 {
			step.Dropped = map[rollout.TreeID]string{trees[6]: "stale"}
		}
		require.NoError(t, step.AppendTo(dir, 0))
	}
	base, ctx := serve(t, dir), browser(t)
	do(t, ctx, chromedp.Navigate(base+"aaaa/"))
	texts := func(selector string) []string {
		return eval[[]string](t, ctx, `[...document.querySelectorAll("`+selector+`")].map((e) => e.innerText.replace(/\s+/g, " ").trim())`)
	}
	require.Equal(t, "Reward by step last 0.75", texts("figcaption")[0])
	require.Equal(t, []string{"1", "0.5", "0"}, texts(".curves:first-of-type figure:first-child .axis.y span"))
	require.Equal(t, []string{"1", "3", "5"}, texts(".curves:first-of-type figure:first-child .axis.x span"))
	require.ElementsMatch(t, []string{"1", "2", "rolled back 3", "3", "4", "5", "dropped: stale 3", "none"}, texts(".step-of"))
	require.NotRegexp(t, `137506062340|\d–-?\d`, texts("main")[0])
	require.True(t, eval[bool](t, ctx, `document.documentElement.scrollWidth <= innerWidth`), "the labels fit the page")

	// The mouse goes to the lowest point of the line, wherever the page has drawn it.
	dip := eval[[]float64](t, ctx, `(() => {
		const line = document.querySelector("polyline");
		const low = [...line.points].reduce((a, b) => b.y > a.y ? b : a).matrixTransform(line.getScreenCTM());
		return [low.x, low.y];
	})()`)
	do(t, ctx, chromedp.MouseClickXY(dip[0], dip[1]))
	until(t, ctx, `location.search.includes("step") && document.readyState == "complete"`)
	require.ElementsMatch(t, []string{"task-3", "task-3", "task-6", "task-6"}, texts(".rollouts .task small"))
	require.Equal(t, []string{"v1", "v1", "v1", "v1"}, texts(".version"))

	do(t, ctx, chromedp.Navigate(base+"aaaa/?show=rollouts&q=is:rolled-back"))
	require.Equal(t, []string{"task-2", "task-2"}, texts(".rollouts .task small"))
	click(t, ctx, "a.open")
	until(t, ctx, `location.pathname.includes("rollout/") && document.querySelector(".facts")?.innerText.includes("rolled back")`)
}
