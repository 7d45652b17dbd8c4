package browser

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// shown returns the text of each element that a reader can see.
func shown(t *testing.T, ctx context.Context, selector string) []string {
	t.Helper()
	return eval[[]string](t, ctx, `[...document.querySelectorAll("`+selector+`")].filter((e) => e.checkVisibility()).map((e) => e.innerText)`)
}

func TestAFailedTerminalTaskCanBeRead(t *testing.T) {
	const markup = `<img src=x onerror=alert(1)>`
	dir := made(t, viewtest.Run{
		ID: "aaaaaaaaaa", Tasks: 1, Size: 2,
		Arguments: `{"command": "cat <<E\n\"` + markup + `\"\nE"}`,
		Reward:    func(_, member int) float64 { return float64(member) },
		Text: func(_, member int) [4]string {
			return [4]string{"Fix the\nparser." + markup, "I look.", `{"output": "a\nb"}`, []string{"Try\n```py\nif a:\n    b\n```", "Done."}[member]}
		},
		Edit: func(_ int, tree *dataset.Tree) {
			tree.Task.ID, tree.Task.Truth = "0123456789abcdef", []byte(`{"answer": 36}`)
			last := tree.Nodes[1].State.Last().Transition
			last.Report = "FAILED test_a " + markup
			last.Files = &rollout.Files{Written: []string{"/a.py", "/a.out"}}
			last.Diffs = []rollout.FileDiff{
				{Path: "/a.py", Patch: "--- a/a.py\n+++ b/a.py\n@@ -1,1 +1,1 @@\n-old\n+" + markup + "\n"},
				{Path: "/a.out", Missing: "binary"},
			}
		},
	})
	for step, success := range []float64{0.1, 0.8} {
		version := rollout.PolicyVersion("ab"[step:])
		require.NoError(t, rundir.Step{Updates: step, Version: version}.AppendTo(dir, 0))
		require.NoError(t, rundir.Evaluation{Updates: step, Version: version, Tasks: markup, Success: &success}.AppendTo(dir, 0))
	}
	base, ctx := serve(t, dir), browser(t)
	do(t, ctx, chromedp.EmulateViewport(1000, 500), chromedp.Navigate(base+"aaaa/"))
	inView := func(selector string) bool {
		return eval[bool](t, ctx, `((r) => r.top >= 0 && r.bottom <= innerHeight)(document.querySelector("`+selector+`").getBoundingClientRect())`)
	}
	t.Run("the held-out evaluations lead", func(t *testing.T) {
		require.Equal(t, []string{"10.0\u202f%", "80.0\u202f%"}, shown(t, ctx, "#fresh > :first-child .gain b"))
		require.True(t, inView(".held-out svg"))
		require.True(t, eval[bool](t, ctx, `((p) => p[1].y < p[0].y)(document.querySelector(".held-out polyline").points)`), "the line rises")
	})
	t.Run("the table has the prompt and the answer", func(t *testing.T) {
		require.Equal(t, []string{"Fix the parser." + markup, "36", "Try if a: b"}, shown(t, ctx, ".tasks :is(.prompt, .excerpt span)"))
		require.NotContains(t, shown(t, ctx, ".tasks")[0], "0123456789")
		require.Empty(t, shown(t, ctx, "img"))
	})
	click(t, ctx, "a.mark.bad")
	until(t, ctx, `document.querySelector(".talk") && document.readyState == "complete"`)
	t.Run("the test output is at the top", func(t *testing.T) {
		require.Equal(t, []string{"FAILED test_a " + markup}, shown(t, ctx, ".report .text"))
		require.True(t, inView(".report"))
	})
	t.Run("code is shown as code", func(t *testing.T) {
		require.Equal(t, []string{"cat <<E\n\"" + markup + "\"\nE", "a\nb", "if a:\n    b"}, shown(t, ctx, ".step[id] .code .text"))
		require.Empty(t, shown(t, ctx, "#t1 .tokens"))
		click(t, ctx, "#t1 .exact summary")
		require.Equal(t, []string{"I look.<|end|>"}, shown(t, ctx, "#t1 .tokens"))
	})
	t.Run("a changed file has a diff or a reason", func(t *testing.T) {
		require.Equal(t, []string{"-old", "+" + markup}, shown(t, ctx, ".patch :is(.del, .add)"))
		require.Equal(t, []string{"/a.out no diff: the file is binary"}, shown(t, ctx, "p.change"))
		require.Empty(t, shown(t, ctx, "img"))
	})
}
