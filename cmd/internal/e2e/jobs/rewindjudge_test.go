package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli"
	"focus/dataset"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/internal/testkit/testproxy"
	"focus/policy/scripted"
)

// walkJudge names the first turn with a W. asked counts its answers by their seeds.
type walkJudge struct {
	url   string
	mu    sync.Mutex
	asked map[int64]int
}

// newWalkJudge returns a judge. answer gets the material and the right text, and returns "" for a full window.
func newWalkJudge(t *testing.T, answer func(material gjson.Result, right string) string) *walkJudge {
	j := &walkJudge{asked: map[int64]int{}}
	j.url = chatAPI(t, func(r gjson.Result) string {
		if r.Get("messages.#").Int() == 1 {
			return `{"content": "OK"}`
		}
		material, right := gjson.Parse(r.Get("messages.1.content").Str), "Mistake turn: none"
		for _, turn := range material.Get("turns").Array() {
			if moveInReply.FindString(turn.Get("reply").Str) == "W" {
				right = "JUDGE-MARK <b>.\nMistake turn: " + turn.Get("turn").Raw
				break
			}
		}
		text := answer(material, right)
		if text == "" {
			return ""
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		j.asked[r.Get("seed").Int()]++
		message, _ := json.Marshal(map[string]string{"content": text})
		return string(message)
	})
	return j
}

func judgedSearch(url string) string {
	return fmt.Sprintf("credit: drgrpo, search: {kind: rewind, size: 2, branches: 2, judge: {url: %q, retries: -1}}", url)
}

// requireNoMarks checks that no prompt, id or message of a run has what only the judge may know.
func requireNoMarks(t *testing.T, dir string) {
	for _, tree := range walksOf(t, dir) {
		for _, w := range tree {
			for _, row := range w.rows {
				require.NotContains(t, rowText(row.TokenIDs)+string(row.Messages), "-MARK")
			}
		}
	}
}

func TestJudgeNamesTheTurnOnceAndInSecret(t *testing.T) {
	slowtest.Mark(t)
	j := newWalkJudge(t, func(material gjson.Result, right string) string {
		assert.Contains(t, material.Get("correct_answer").Str, "TRUTH-MARK")
		assert.EqualValues(t, walkLength, material.Get("turns.#").Int(), "also the turns before a fold")
		return right
	})
	w := newWalker(t, "env: walk, context: {kind: summarize, trigger: {kind: prompt_tokens, max: 80}}, "+judgedSearch(j.url))
	var asked atomic.Int64
	w.seen = func(prompt string) error {
		asked.Add(1)
		assert.NotContains(t, prompt, "-MARK")
		return nil
	}
	dir := newDir(t)
	want, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	require.Equal(t, 2*want.Rewind.Judged, checkRewound(t, dir, 2, 1, 2, false))
	require.Len(t, j.asked, want.Rewind.Judged, "groups with a success cost no question")
	requireNoMarks(t, dir)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for id, walks := range walksOf(t, dir) {
		tree, err := run.Tree(string(id))
		require.NoError(t, err)
		require.Equal(t, len(walks) > 2, strings.Contains(tree.Nodes[len(tree.Nodes)-1].Note, "JUDGE-MARK <b>."))
	}

	// With one rollout at a time, no question to the judge is open when the policy is asked.
	for _, stopAt := range []int64{asked.Load() / 3, asked.Load() - 1} {
		clear(j.asked)
		ctx, stop := context.WithCancel(t.Context())
		var n atomic.Int64
		w.seen = func(string) error {
			if n.Add(1) == stopAt {
				stop()
				return context.Canceled
			}
			return nil
		}
		dir := newDir(t)
		first, _ := w.run(ctx, dir, "run.concurrency=1")
		stop()
		require.True(t, first.Stopped)
		got, err := w.run(t.Context(), dir)
		require.NoError(t, err)
		require.Equal(t, want.Verified.Digest, got.Verified.Digest)
		require.Equal(t, want.Rewind, got.Rewind)
		for _, times := range j.asked {
			require.Equal(t, 1, times)
		}
	}
}

func TestBadAnswersOfTheJudgeAreCounted(t *testing.T) {
	for _, c := range []struct{ cause, answer string }{
		{"unreadable", "Hm."},
		{"out_of_range", "Mistake turn: 4"},
		{"judge_names_none", "Mistake turn: none"},
		{"too_long", ""},
	} {
		t.Run(c.cause, func(t *testing.T) {
			j := newWalkJudge(t, func(gjson.Result, string) string { return c.answer })
			w := newWalker(t, "env: walk, "+judgedSearch(j.url))
			sum, err := w.run(t.Context(), newDir(t))
			require.NoError(t, err)
			require.Equal(t, 12, sum.Finished)
			require.Positive(t, sum.Rewind.Judged)
			require.Equal(t, map[string]int{c.cause: sum.Rewind.Judged}, sum.Rewind.NoBranch)
			require.Equal(t, c.cause != "judge_names_none", strings.Contains(strings.Join(w.warned, "\n"), "got no branch"))
			var text strings.Builder
			require.NoError(t, cli.PrintSummary(&text, sum, false))
			require.Contains(t, text.String(), "without a turn to go back to: "+c.cause)
		})
	}
}

func TestLongRolloutsAreShortenedForTheJudge(t *testing.T) {
	j := newWalkJudge(t, func(material gjson.Result, right string) string {
		if len(material.Raw) > 2000 {
			return ""
		}
		return right
	})
	w := newWalker(t, "env: walk, "+judgedSearch(j.url))
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "`+strings.Repeat("Walk. ", 1000)+`"}`+"\n", 4))
	dir := newDir(t)
	sum, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	require.Equal(t, 2*sum.Rewind.Shortened, checkRewound(t, dir, 2, 1, 2, false))
}

// A judge that loses its key stops the job, and costs no group its branches.
func TestGroupsWaitForTheirJudge(t *testing.T) {
	j := newWalkJudge(t, func(_ gjson.Result, right string) string { return right })
	behind := testproxy.To(t, j.url)
	var locked atomic.Bool
	door := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if locked.Load() {
			http.Error(w, "no such key", http.StatusUnauthorized)
			return
		}
		behind.ServeHTTP(w, r)
	}))
	t.Cleanup(door.Close)
	w, dir := newWalker(t, "env: walk, "+judgedSearch(door.URL)), newDir(t)
	w.seen = func(string) error { locked.Store(true); return nil }
	_, err := w.run(t.Context(), dir)
	require.ErrorContains(t, err, "search.judge")
	w.seen = func(string) error { return nil }
	locked.Store(false)
	sum, err := w.run(t.Context(), dir)
	require.NoError(t, err)
	require.Equal(t, 6, sum.Groups)
	require.Empty(t, sum.Rewind.NoBranch)
	checkRewound(t, dir, 2, 1, 2, false)
}

// A judge that breaks after the start costs no group its branches, whether or not it still answers a short request.
func TestABrokenJudgeStopsTheJob(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		name   string
		status int
		// shorter is the length below which a request is still answered.
		shorter int64
	}{
		{"404", http.StatusNotFound, 0},
		{"500", http.StatusInternalServerError, 0},
		{"400 for each rollout", http.StatusBadRequest, 500},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := newWalkJudge(t, func(_ gjson.Result, right string) string { return right })
			behind := testproxy.To(t, j.url)
			var broken atomic.Bool
			door := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if broken.Load() && r.ContentLength >= c.shorter {
					http.Error(w, "broken", c.status)
					return
				}
				behind.ServeHTTP(w, r)
			}))
			t.Cleanup(door.Close)
			w := newWalker(t, "env: walk, "+judgedSearch(door.URL))
			w.seen = func(string) error { broken.Store(true); return nil }
			dir := newDir(t)
			_, err := w.run(t.Context(), dir, "run.outage_wait=1ms", "search.when=any_fails")
			require.ErrorContains(t, err, "search.judge")
			w.seen = func(string) error { return nil }
			broken.Store(false)
			sum, err := w.run(t.Context(), dir, "search.when=any_fails")
			require.NoError(t, err)
			require.Equal(t, 6, sum.Groups)
			require.Empty(t, sum.Rewind.NoBranch)
			checkRewound(t, dir, 2, 1, 2, true)
		})
	}
}

// Each command adds its move and a number that cannot be repeated to a file, and prints the file. The tests
// print it too, so the rows show which files each turn and the verifier have had.
func TestRewindInATerminal(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	j := newWalkJudge(t, func(material gjson.Result, right string) string {
		assert.Contains(t, material.Get("verifier.0").Str, "TESTS-MARK")
		assert.Contains(t, material.Get("reference_solution").Str, "SOLUTION-MARK")
		return right
	})
	w := newWalker(t, fmt.Sprintf("env: terminal, sandbox: {dir: %s}, agent: {max_steps: %d}, %s", t.TempDir(), walkLength, judgedSearch(j.url)))
	w.write("tasks.jsonl", strings.Repeat(`{"prompt": "Walk.", "solution": "echo R-1 > log # SOLUTION-MARK", "test": "echo TESTS-MARK @$(cat log)@; test -s log && ! grep -q W log"}`+"\n", 4))
	w.reply = func(_ scripted.Call, move string) string {
		return "```bash\nprintf " + move + "-$RANDOM$RANDOM, >> log; echo @$(cat log)@\n```"
	}
	dir := newDir(t)
	sum, err := w.run(t.Context(), dir, "search.when=any_fails", "search.rewinds=2")
	require.NoError(t, err)
	require.Zero(t, sum.Failed)
	checkRewound(t, dir, 2, 2, 2, true)
	requireNoMarks(t, dir)
	file := regexp.MustCompile(`@((?:[RW]-\d+,)+)@`)
	late := 0
	for _, tree := range walksOf(t, dir) {
		for _, walk := range tree {
			row, had := walk.rows[len(walk.rows)-1], ""
			shown := file.FindAllStringSubmatch(rowText(row.TokenIDs)+row.Info.Volatile.Report, -1)
			require.GreaterOrEqual(t, len(shown), walkLength)
			for i, now := range shown {
				if i < walkLength {
					require.Regexp(t, `^`+had+walk.moves[i:i+1]+`-\d+,$`, now[1], "the file has the history of this rollout")
					had = now[1]
				}
				require.Equal(t, had, now[1])
			}
			if kept := row.Info.RewoundTo; kept != nil && *kept > 0 {
				late++
			}
		}
	}
	require.Positive(t, late)
}
