package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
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
	require.Equal(t, []string{"1", "0.5", "0"}, texts("#fresh > .curves figure:first-child .axis.y span"))
	require.Equal(t, []string{"1", "3", "5"}, texts("#fresh > .curves figure:first-child .axis.x span"))
	require.ElementsMatch(t, []string{"1", "2", "3", "4", "5", "dropped: stale 3", "none"}, texts(".step-of"))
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
	require.Equal(t, []string{"rolled back 3", "rolled back 3"}, texts(".step-of"))
	click(t, ctx, "a.open")
	until(t, ctx, `location.pathname.includes("rollout/") && document.querySelector(".facts")?.innerText.includes("rolled back")`)
}

func TestTheRolloutsOfATrainingAreOnItsFirstScreen(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 8, Size: 4, Refuse: func(int, int) bool { return true }})
	for step := range 3 {
		metrics := map[string]float64{"reward/mean_with_dropped": 1, "length/mean": 1, "staleness/mean": 1}
		for i := range 12 {
			metrics[fmt.Sprint("env/metric", i)] = 1
		}
		version := rollout.PolicyVersion(fmt.Sprint(step))
		require.NoError(t, rundir.Step{Updates: step, Version: version, Metrics: metrics}.AppendTo(dir, 0))
		for _, set := range []string{"a", "b", "c", "d", "e"} {
			tasks := "100 tasks of test.jsonl, rollouts of each: 4, seed: 1000001"
			require.NoError(t, rundir.Evaluation{Updates: step, Version: version, Set: set, Tasks: tasks, Own: true, Success: new(0.5)}.AppendTo(dir, 0))
		}
	}
	base, ctx := serve(t, dir), browser(t)
	do(t, ctx, chromedp.EmulateViewport(1280, 800), chromedp.Navigate(base+"aaaa/"))
	require.Len(t, shown(t, ctx, "figure, .bars"), 2+1, "two evaluations and the reward")
	require.Len(t, shown(t, ctx, ".alarms li"), 1)
	require.Less(t, eval[float64](t, ctx, `document.querySelector(".tasks tbody tr:nth-child(3) .marks").getBoundingClientRect().bottom`), 800.0)

	t.Log("a click shows the other charts, and new numbers do not hide them")
	click(t, ctx, "#more > summary")
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: 777}))
	until(t, ctx, `document.querySelector("#fresh").textContent.includes("12 min 57 s")`)
	require.Len(t, shown(t, ctx, "figure.held-out"), 5)
	require.GreaterOrEqual(t, len(shown(t, ctx, "figure:not(.held-out)")), 3+12)
	require.Len(t, shown(t, ctx, ".bars"), 1)
}
