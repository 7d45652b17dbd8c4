package view

import (
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

var (
	openedRollout = regexp.MustCompile(`class="open" href="rollout/([0-9a-f]+)`)
	textElement   = regexp.MustCompile(`(?s)<div class="text[^"]*">(.*?)</div>`)
	anyTag        = regexp.MustCompile(`<[^>]*>`)
	linkToNext    = regexp.MustCompile(`id="next" rel="next" href="([^"#]*)`)
)

// pageOfQuery returns the page of the first run for a query, without its escapes. more continues the address.
func pageOfQuery(t testing.TB, s *Server, query, more string) string {
	t.Helper()
	code, page := get(t, s, "/"+s.listed()[0].R+"/?q="+url.QueryEscape(query)+more)
	require.Equal(t, http.StatusOK, code)
	return html.UnescapeString(page)
}

// openedBy returns the rollouts that the rows of a table open.
func openedBy(page string) (ids []string) {
	for _, m := range openedRollout.FindAllStringSubmatch(page, -1) {
		ids = append(ids, m[1])
	}
	return ids
}

func idsOf(t testing.TB, s *Server) (ids []string) {
	t.Helper()
	for _, at := range whole(t, s, 0).selected(dataset.Query{}, "") {
		ids = append(ids, at.id())
	}
	return ids
}

// shownTexts returns the messages, replies and records on the page of a rollout, as a browser shows them.
func shownTexts(t *testing.T, s *Server, id string) (all []string) {
	t.Helper()
	_, page := get(t, s, "/"+s.listed()[0].R+"/rollout/"+id+"?with=none")
	for _, m := range textElement.FindAllStringSubmatch(page, -1) {
		if text := html.UnescapeString(anyTag.ReplaceAllString(m[1], "")); strings.TrimSpace(text) != "" {
			all = append(all, text)
		}
	}
	return all
}

func TestAnyPieceOfAShownTextFindsItsRollout(t *testing.T) {
	slowtest.Mark(t)
	random := rand.New(rand.NewPCG(137, 4))
	pieces := []string{`"`, `""`, `\`, `\n`, "\n", "\t", "  ", " ", ": ", "reward:0 ", "<b>", "&amp;", "*", "É", "ς", "漢", "\r", "\u202e", "\n```go\n", "\n```\n", "Word"}
	text := func() string {
		var b strings.Builder
		for range 12 {
			fmt.Fprint(&b, pieces[random.IntN(len(pieces))], random.IntN(100))
		}
		return b.String()
	}
	asJSON := func() string {
		raw, err := json.Marshal(map[string]any{"output": text() + "\n", "more": []string{text()}})
		require.NoError(t, err)
		return string(raw)
	}
	texts := func(_, member int) [4]string {
		return [4]string{text(), text(), []string{text(), asJSON()}[member], text()}
	}
	folds := viewtest.ManyFolds(3, func(_, i int) viewtest.Fold {
		return viewtest.Fold{Reply: text(), Result: text(), Notes: text(), Issue: []string{"", "too long"}[i/3]}
	})
	for _, run := range []viewtest.Run{
		{ID: "0123456789", Tasks: 2, Size: 2, Text: texts, Arguments: asJSON()},
		{ID: "0123456789", Tasks: 1, Size: 2, Text: texts, Fold: true, Agents: []string{"critic"}},
		folds,
	} {
		dir := made(t, run)
		withoutTokenizer, err := New(Config{Runs: []string{dir}})
		require.NoError(t, err)
		t.Cleanup(withoutTokenizer.Close)
		for _, s := range []*Server{serve(t, Config{Runs: []string{dir}}), withoutTokenizer} {
			for _, id := range idsOf(t, s) {
				for _, shown := range shownTexts(t, s, id) {
					letters := []rune(shown)
					from := random.IntN(len(letters))
					piece := string(letters[from : from+1+random.IntN(len(letters)-from)])
					// The field for the query has one line.
					query := `"` + strings.NewReplacer(`"`, `""`, "\n", " ").Replace(piece) + `"`
					require.Contains(t, openedBy(pageOfQuery(t, s, query, "&show=rollouts")), id, "%s of %q", query, shown)
				}
			}
		}
	}
}

func TestOnlyWhatAPageShowsIsFound(t *testing.T) {
	run := viewtest.Run{ID: "0123456789", Tasks: 2, Size: 2, Arguments: `{"path": "a\"b.txt"}`, Edit: func(task int, tree *dataset.Tree) {
		tree.Task.Meta = json.RawMessage(fmt.Sprintf(`{"city": "Lisbon%d", "password": "hunter2hunter2"}`, task))
	}}
	s := serve(t, Config{Runs: []string{made(t, run)}})
	ids := idsOf(t, s)
	for query, want := range map[string][]string{
		"role": nil, "tool_calls": nil, "call_0": nil, `a\"b`: nil, "hunter2": nil, "add ok": ids,
		`path a"b.txt`: ids, "<|end|>": ids, "made up": ids, "lisbon1": ids[2:], "task-0": ids[:2],
		`"I add 1" "and 0."`: ids[2:3], `"I add 1" "to 0."`: nil, "I ADD 1 and 1": ids[3:], `reward:1 "I add"`: ids[2:3],
		ids[1]: ids[1:2], ids[1][:8]: ids[1:2], ids[1][:6]: ids[1:2], "id:" + ids[1][:4]: ids[1:2], ids[1][:8] + " reward:1": nil,
	} {
		require.Equal(t, want, openedBy(pageOfQuery(t, s, query, "&show=rollouts")), query)
	}
}

func TestAnEmptyResultNamesItsCause(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 2, Size: 2})}})
	for query, says := range map[string]string{
		`reward:1 stop:max_tokens "add"`: "No rollout ended with stop:max_tokens; the reasons in this run: answered 4.",
		`reward:7 "add"`:                 "No rollout has reward:7.",
		`reward:1 task:task-0 "add"`:     "Each of reward:1 and task:task-0 finds rollouts, but no rollout has them all.",
		`reward:0 "add" "owl"`:           "Of 3 rollouts with reward:0, none has the text “add” and the text “owl”.",
		`is:lost`:                        "Of 4 rollouts, none has a fold that has perhaps lost a fact.",
		`is:probe reward:1`:              "No rollout has is:probe.",
	} {
		for _, tab := range []string{showTasks, showRollouts, showMistakes} {
			require.Contains(t, pageOfQuery(t, s, query, "&show="+tab), says, "%s in %s", query, tab)
		}
	}
}

func TestIsLostFindsThePagesThatSayPerhapsLost(t *testing.T) {
	for notes, lost := range map[string]int{"Northwind": 1, "Lisbon": 0} {
		s := serve(t, Config{Runs: []string{made(t, runWithNotes(`"Lisbon"`, "It is in Lisbon.", []string{"Lisbon", "Lisbon"}, []string{"Lisbon", notes}))}})
		found := openedBy(pageOfQuery(t, s, "is:lost", ""))
		require.Len(t, found, lost)
		for _, id := range idsOf(t, s) {
			for _, show := range []string{"", showNotes} {
				_, page := get(t, s, "/aaaa/rollout/"+id+"?with=none&show="+show)
				require.Equal(t, slices.Contains(found, id), strings.Count(page, "perhaps lost: Lisbon<") == 1, "show=%s", show)
			}
		}
	}
}

// In a run with a shard for each task, the next hit is some blocks away.
func TestNextSearchesOnIfTheNextHitIsFarAway(t *testing.T) {
	run := viewtest.Run{ID: "0123456789", Tasks: 5, Size: 1, ShardBytes: 1, Text: func(task, _ int) [4]string {
		return [4]string{"Which?", "I look.", []string{"owl", "cat", "cat", "cat", "owl"}[task], "Done."}
	}}
	s := serve(t, Config{Runs: []string{made(t, run)}})
	ids := idsOf(t, s)
	_, page := get(t, s, "/0123/rollout/"+ids[0]+"?q=owl")
	next := html.UnescapeString(linkToNext.FindStringSubmatch(page)[1])
	require.Equal(t, ids[0]+"?q=owl&seek=next", next)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/0123/rollout/"+next, nil))
	require.Equal(t, "./"+ids[4]+"?q=owl", w.Header().Get("Location"))

	// The answers are kept, so no shard is read again.
	require.NoError(t, os.RemoveAll(filepath.Join(s.runs[0].first.dir, "shards")))
	require.Equal(t, []string{ids[4]}, openedBy(pageOfQuery(t, s, "owl", "&after="+ids[0])))
	require.Contains(t, pageOfQuery(t, s, "cat", ""), "The search has ended early: read shards/")
}

func TestTheHitsOfASearchComeInPages(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: pageRows + 1, Size: 2})}})
	var want []string
	for _, at := range whole(t, s, 0).selected(dataset.Query{}, "-tokens") {
		if at.at%2 == 1 {
			want = append(want, at.id())
		}
	}
	first := pageOfQuery(t, s, "and 1.", "&sort=-tokens")
	require.Equal(t, want[:pageRows], openedBy(first))
	require.Contains(t, first, "after="+want[pageRows-1])
	second := pageOfQuery(t, s, "and 1.", "&sort=-tokens&after="+want[pageRows-1])
	require.Equal(t, want[pageRows:], openedBy(second))
	require.NotContains(t, second, "Next page")
}

func BenchmarkASearchThatFindsNothing(b *testing.B) {
	dir := b.TempDir()
	require.NoError(b, viewtest.Run{ID: "0123456789", Tasks: 500, Size: 8}.Write(dir))
	s := serve(b, Config{Runs: []string{dir}})
	for i := 0; b.Loop(); i++ {
		pageOfQuery(b, s, fmt.Sprint("nowhere", i), "")
	}
}
