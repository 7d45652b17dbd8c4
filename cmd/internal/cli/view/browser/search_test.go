package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

// leave runs a script that opens another page, and waits until that has loaded.
func leave(t *testing.T, ctx context.Context, js string) {
	t.Helper()
	eval[bool](t, ctx, `(window.isLeft = true, `+js+`, true)`)
	until(t, ctx, `!window.isLeft && document.readyState == "complete"`)
}

func leaveBy(t *testing.T, ctx context.Context, selector string) {
	t.Helper()
	leave(t, ctx, `document.querySelector(`+strconv.Quote(selector)+`).click()`)
}

// ask writes a query into the field and presses Find.
func ask(t *testing.T, ctx context.Context, query string) {
	t.Helper()
	leave(t, ctx, `document.querySelector("#q").value = `+strconv.Quote(query)+`, document.querySelector(".find button").click()`)
}

func textsAt(t *testing.T, ctx context.Context, selector string) []string {
	t.Helper()
	return eval[[]string](t, ctx, `[...document.querySelectorAll(`+strconv.Quote(selector)+`)].map((e) => e.textContent)`)
}

// untilInSight waits until the middle of an element is in the window, and nothing covers it.
func untilInSight(t *testing.T, ctx context.Context, selector string) {
	t.Helper()
	until(t, ctx, `((e) => ((r) => e.contains(document.elementFromPoint(r.left + r.width / 2, r.top + 2)))(e.getClientRects()[0]))(
		document.querySelector(`+strconv.Quote(selector)+`))`)
}

// parcels has 4 tasks of 2 rollouts. The tool of each second rollout has an error, and a later task has fewer tokens.
func parcels() viewtest.Run {
	return viewtest.Run{
		ID: "aaaaaaaaaa", Tasks: 4, Size: 2,
		Reward: func(task, member int) float64 { return float64(task*(1-member)) / 3 },
		Refuse: func(task, member int) bool { return task > 1 && member == 1 },
		Text: func(task, member int) [4]string {
			result := []string{"ok", "error: cannot read <img src=x>"}[member]
			if task == 3 {
				result = strings.Repeat("A line of the file.\n", 1000) + result + strings.Repeat("\nA line of the file.", 1000)
			}
			answer := fmt.Sprintf("<tool_call>\n{\"name\": \"submit\", \"answer\": %d}", 9*member)
			return [4]string{fmt.Sprintf(`Where is "parcel" %d?`, task), strings.Repeat("I look.\n", 60-task), result, answer}
		},
	}
}

func TestSearchInABrowser(t *testing.T) {
	folds := viewtest.ManyFolds(6, func(member, i int) viewtest.Fold {
		notes := []string{"cousin=Wanda\nWanda.color Emil", "Wanda.color"}[member*i/4]
		return viewtest.Fold{Reply: "Next.", Result: strings.Repeat("A line.\n", 10) + "The cousin is Emil.", Notes: notes}
	})
	addFolds := folds.Edit
	folds.ID, folds.Edit = "bbbbbbbbbb", func(task int, tree *dataset.Tree) {
		tree.Task.Truth = json.RawMessage(`"Emil"`)
		addFolds(task, tree)
	}
	base, ctx := serve(t, made(t, parcels()), made(t, folds)), browser(t)
	do(t, ctx, chromedp.EmulateViewport(1200, 600), chromedp.Navigate(base+"aaaa/?show=rollouts"))
	const rows = ".rows a.open"
	ids := textsAt(t, ctx, rows)
	says := func(t *testing.T, text string) {
		t.Helper()
		require.Contains(t, eval[string](t, ctx, `document.querySelector("main").innerText`), text)
	}

	t.Run("text is found as it is pasted", func(t *testing.T) {
		for query, want := range map[string][]string{
			`"answer": 9`: {ids[1], ids[3], ids[5], ids[7]}, `"parcel" 0`: ids[:2], `<TOOL_call> {"name": "submit"`: ids, "role": {},
			`"cannot read" """parcel"" 2"`: ids[5:6], ids[4]: ids[4:5], "reward:0.333": ids[2:3],
		} {
			ask(t, ctx, query)
			require.Equal(t, want, textsAt(t, ctx, rows), query)
		}
		ask(t, ctx, `reward:1 stop:max_tokens "parcel"`)
		says(t, "No rollout ended with stop:max_tokens")
	})

	t.Run("a wrong query has no rows", func(t *testing.T) {
		for query, want := range map[string]string{"reward: 0": "without a space", "stop:nonsense": "the reasons in this run: answered 8"} {
			ask(t, ctx, query)
			require.Contains(t, textsAt(t, ctx, ".wrong")[0], want)
			require.Empty(t, textsAt(t, ctx, rows))
		}
		require.Equal(t, []string{"answered 8"}, textsAt(t, ctx, ".stops a"))
		leaveBy(t, ctx, ".stops a")
		require.Equal(t, ids, textsAt(t, ctx, rows))
	})

	t.Run("sorting and next obey the text, which is marked", func(t *testing.T) {
		leaveBy(t, ctx, `th a[href*="sort=tokens"]`)
		ask(t, ctx, `calls:1 "error: cannot read <img"`)
		require.Equal(t, []string{ids[3], ids[1]}, textsAt(t, ctx, rows), "Find keeps the sort")
		leaveBy(t, ctx, rows)
		untilInSight(t, ctx, "mark.hit")
		require.Equal(t, []string{"error: cannot read <img"}, textsAt(t, ctx, "mark.hit"))
		require.Empty(t, textsAt(t, ctx, "main img"))
		leaveBy(t, ctx, "#next")
		says(t, ids[1])
		require.Empty(t, textsAt(t, ctx, "#next"))
		leaveBy(t, ctx, "#prev")
		says(t, ids[3])
	})

	t.Run("each tab obeys the query", func(t *testing.T) {
		do(t, ctx, chromedp.Navigate(base+"aaaa/"))
		ask(t, ctx, `"cannot read" "of the file"`)
		leaveBy(t, ctx, `.tabs a[href*="show=mistakes"]`)
		require.Equal(t, []string{"1"}, textsAt(t, ctx, ".mistakes td.turns"), "the whole run has 2")
		leaveBy(t, ctx, ".mistakes td.num a")
		require.Equal(t, ids[7:], textsAt(t, ctx, rows))
		ask(t, ctx, `task:task-3 "cannot read" "answer"`)
		leaveBy(t, ctx, ".tabs a")
		require.Equal(t, []string{`Where is "parcel" 3?`}, textsAt(t, ctx, rows))
		leaveBy(t, ctx, rows)
		says(t, ids[7])
		// One phrase is in the middle of a long text, and the other spans tokens.
		untilInSight(t, ctx, "#t1 mark.hit")
		require.Equal(t, "cannot read", strings.Join(textsAt(t, ctx, "#t1 mark.hit"), ""))
		require.Equal(t, "answer", strings.Join(textsAt(t, ctx, "#t3 .tokens mark.hit"), ""))
	})

	t.Run("one query finds the lost facts", func(t *testing.T) {
		do(t, ctx, chromedp.Navigate(base+"bbbb/"))
		ask(t, ctx, "is:lost")
		require.Len(t, textsAt(t, ctx, rows), 1)
		leaveBy(t, ctx, rows)
		untilInSight(t, ctx, "#t8 .foldhead .verdict")
		require.Equal(t, []string{"perhaps lost: Emil, cousin"}, textsAt(t, ctx, "#t8 .foldhead .verdict"))
		leaveBy(t, ctx, ".show:not([aria-current])")
		require.Empty(t, textsAt(t, ctx, "#notes3 .verdict"))
		require.Equal(t, []string{"perhaps lost: Emil, cousin"}, textsAt(t, ctx, "#notes4 .verdict"))
		require.Equal(t, []string{"cousin=Wanda Wanda.color Emil"}, textsAt(t, ctx, "#notes4 .changed"))
	})
}
