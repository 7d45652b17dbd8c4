package view

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// failedRollout serves a run of [viewtest.ManyFolds], and returns the address of its second rollout and of its tree.
func failedRollout(t *testing.T, r viewtest.Run) (s *Server, rolloutPath, treePath string) {
	t.Helper()
	s = serve(t, Config{Runs: []string{made(t, r)}})
	part := whole(t, s, 0).Parts[0].whole()
	return s, "/aaaa/rollout/" + string(part.Rollouts[1].ID), "/aaaa/tree/" + string(part.Trees[0].ID)
}

// smallPage returns a page, which must have at most 1 MB.
func smallPage(t *testing.T, s *Server, path string) string {
	t.Helper()
	code, page := get(t, s, path)
	require.Equal(t, http.StatusOK, code, path)
	require.LessOrEqual(t, len(page), 1_000_000, path)
	return page
}

// numbersIn returns the numbers of the ids of a page that begin with a prefix.
func numbersIn(page, prefix string) (numbers []int) {
	for _, m := range regexp.MustCompile(` id="`+prefix+`(\d+)"`).FindAllStringSubmatch(page, -1) {
		n, _ := strconv.Atoi(m[1]) // they are digits
		numbers = append(numbers, n)
	}
	return numbers
}

// linkIn returns the query of the first link with these attributes, or "".
func linkIn(page, attributes string) string {
	_, rest, _ := strings.Cut(page, "<a "+attributes+` href="`)
	link, _, _ := strings.Cut(rest, "#")
	return html.UnescapeString(link)
}

func TestPagesOfAThousandFoldsHaveAtMostOneMegabyte(t *testing.T) {
	t.Parallel()
	s, rolloutPath, treePath := failedRollout(t, viewtest.ManyFolds(1000, viewtest.Rooms))
	first := smallPage(t, s, rolloutPath)
	require.Contains(t, first, "nearest success")
	require.Contains(t, first, "1\u202f000 folds")
	require.Equal(t, 1, numbersIn(first, "t")[0])

	different := smallPage(t, s, rolloutPath+linkIn(first, `class="elsewhere" id="diff"`))
	require.Contains(t, numbersIn(different, "t"), 1800)
	require.Contains(t, different, ` diff" id="diff"`)
	require.NotContains(t, different, "elsewhere")

	require.Contains(t, smallPage(t, s, rolloutPath+"?show=notes&from=1000"), "<ins>1000</ins>")
	require.Contains(t, numbersIn(smallPage(t, s, treePath+"?at=1&x=2&to=9999"), "t"), 2001)
}

// The failure loses each word of a record, so its HTML is many times as long as its text.
func TestThePartsHaveEachTurnInOrder(t *testing.T) {
	t.Parallel()
	r := viewtest.ManyFolds(9, func(member, _ int) viewtest.Fold {
		return viewtest.Fold{Reply: "Next.", Result: strings.Repeat("7 ", 2200), Notes: fmt.Sprint("notes ", 7+member)}
	})
	s, path, _ := failedRollout(t, r)
	for _, way := range []struct{ start, class string }{{"?colour=logprob", "later"}, {"?colour=logprob&to=19", "earlier"}} {
		seen, parts := map[int]bool{}, 0
		for query := way.start; query != ""; parts++ {
			require.Contains(t, query, "colour=logprob")
			page := smallPage(t, s, path+query)
			numbers := numbersIn(page, "t")
			for i, n := range numbers {
				require.Equal(t, numbers[0]+i, n)
				seen[n] = true
			}
			query = linkIn(page, `class="`+way.class+`"`)
		}
		require.Len(t, seen, 19)
		require.Equal(t, 3, parts)
	}
	code, page := get(t, s, path+"?from=x")
	require.Equal(t, http.StatusBadRequest, code)
	require.Contains(t, page, "want a whole number")
}

func TestAShortRolloutIsWholeWhereverItsLinkPoints(t *testing.T) {
	r := viewtest.ManyFolds(2, viewtest.Rooms)
	s, path, _ := failedRollout(t, r)
	for _, query := range []string{"", "?from=4", "?to=2", "?from=-5", "?from=99"} {
		page := smallPage(t, s, path+query)
		require.Equal(t, []int{1, 2, 3, 4, 5}, numbersIn(page, "t"), query)
		require.NotContains(t, page, "pager")
	}
}

func TestLargeColumnsOfATaskStayOffThePage(t *testing.T) {
	t.Parallel()
	large := json.RawMessage(`"` + strings.Repeat("word ", 700_000) + `"`)
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		tree.Task.Truth, tree.Task.Meta = large, large
	}})}})
	page := smallPage(t, s, "/aaaa/rollout/"+string(whole(t, s, 0).Parts[0].whole().Rollouts[0].ID))
	require.Contains(t, page, "3\u202f402 KB more are in the raw rows")
}

func TestADeepTreeIsDrawnInParts(t *testing.T) {
	const depth = 2*treeDepth + 10
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "aaaaaaaaaa", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		tree.Nodes = viewtest.Chain(tree.Task, depth)
	}})}})
	path := "/aaaa/tree/" + string(whole(t, s, 0).Parts[0].whole().Trees[0].ID)
	var drawn [][2]int
	var page string
	for query := "?"; query != ""; query = linkIn(page, `class="below"`) {
		page = smallPage(t, s, path+query)
		nodes := numbersIn(page, "n")
		drawn = append(drawn, [2]int{nodes[0], nodes[len(nodes)-1]})
	}
	require.Equal(t, [][2]int{{0, 50}, {50, 100}, {100, depth + 1}}, drawn)
	require.Equal(t, 50, numbersIn(smallPage(t, s, path+linkIn(page, `id="above"`)), "n")[0])
}

// The time of a page should grow with the folds only as reading the rows does.
func BenchmarkPagesOfManyFolds(b *testing.B) {
	for _, folds := range []int{100, 1000} {
		dir := b.TempDir()
		require.NoError(b, viewtest.ManyFolds(folds, viewtest.Rooms).Write(dir))
		s, err := New(Config{Runs: []string{dir}, Tokenizer: func(string) Tokenizer { return viewtest.Letters{} }})
		require.NoError(b, err)
		b.Cleanup(s.Close)
		slowtest.WaitUntil(b, "the run is indexed", func() bool { return s.runs[0].ready().Ready() })
		id := s.runs[0].look().Parts[0].whole().Rollouts[1].ID
		for _, show := range []string{"turns", showNotes} {
			b.Run(fmt.Sprint(show, "/", folds), func(b *testing.B) {
				for b.Loop() {
					w := httptest.NewRecorder()
					s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1/aaaa/rollout/%s?show=%s", id, show), nil))
					b.ReportMetric(float64(w.Body.Len()), "bytes")
				}
			})
		}
	}
}
