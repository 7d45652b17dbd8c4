package view

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func serve(t testing.TB, cfg Config) *Server {
	t.Helper()
	cfg.Tokenizer = func(hash string) Tokenizer {
		if hash == viewtest.Hash {
			return viewtest.Letters{}
		}
		return nil
	}
	s, err := New(cfg)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	// A page waits only a moment for the index, which is too short on a busy machine.
	for i, r := range s.runs {
		whole(t, s, i)
		r.looked = time.Time{} // the first page sees what the test changes until then
	}
	return s
}

// get returns the status and the text of a page.
func get(t testing.TB, s *Server, path string, change ...func(*http.Request)) (int, string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil)
	for _, c := range change {
		c(r)
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// whole waits until the run is indexed.
func whole(t testing.TB, s *Server, i int) *snapshot {
	t.Helper()
	slowtest.WaitUntil(t, "the run is indexed", func() bool { return s.runs[i].ready().Ready() })
	return s.runs[i].look()
}

func made(t *testing.T, r viewtest.Run) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, r.Write(dir))
	return dir
}

func TestPagesShowTheNumbersOfInspect(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Name: "sums", Tasks: 5, Size: 4, Fold: true})
	s := serve(t, Config{Runs: []string{dir}})
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	sum, err := run.Summary(dataset.Query{}, 0)
	require.NoError(t, err)
	code, page := get(t, s, "/01234567/")
	require.Equal(t, http.StatusOK, code)
	for _, want := range []string{
		percent(sum.Positive, sum.Scored) + "</a>", "8 of 20", ">" + count(sum.SampledTokens) + "<", "for 5 tasks", ">" + count(sum.Folds) + "</a>",
	} {
		require.Contains(t, page, want)
	}
	require.NotContains(t, page, "have zero variance", "one task of five is no alarm")
	_, page = get(t, s, "/01234567/?show=rollouts&q=reward:0")
	require.Equal(t, sum.Scored-sum.Positive, strings.Count(page, `<a class="open"`))
	for _, l := range sum.First {
		code, page := get(t, s, "/0123/rollout/"+string(l.ID)+"?colour=logprob")
		require.Equal(t, http.StatusOK, code)
		require.Equal(t, *l.Reward == 0 && l.Task != "task-0", strings.Contains(page, "nearest success"))
	}
	for path, says := range map[string]string{
		"/0123/rollout/zz": "has no rollout", "/9/": "no run begins with", "/0123/other/x": "there is no page", "/0123/tree/zz": "has no tree",
	} {
		code, page := get(t, s, path)
		require.Equal(t, http.StatusNotFound, code, path)
		require.Contains(t, page, says)
	}
}

func TestWithoutTokenizerTheTurnThatDiffersIsMarked(t *testing.T) {
	s, err := New(Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 2, Size: 2})}})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	failed := whole(t, s, 0).Parts[0].whole().Rollouts[3]
	require.Zero(t, failed.Reward)
	_, page := get(t, s, "/0123/rollout/"+string(failed.ID))
	require.Contains(t, page, `id="t1" tabindex="-1"><span id="diff"></span>`)
	require.Contains(t, page, "The tokenizer of this run is not known")
}

// The text of a model, a tool or a task must be shown and never be markup.
func TestHostileText(t *testing.T) {
	const bad = "<script>alert(1)</script><img src=x onerror=alert(1)>\x1b[2J\x00\u202etxt\u200b&amp;\"'"
	dir := made(t, viewtest.Run{ID: "0123456789", Name: bad[:25], Tasks: 1, Size: 2, Text: func(int, int) [4]string { return [4]string{bad, bad, bad, bad} }})
	s := serve(t, Config{Runs: []string{dir}})
	at := whole(t, s, 0).Parts[0].whole().Rollouts[0]
	for _, path := range []string{"/0123/", "/0123/rollout/" + string(at.ID), "/0123/tree/task-0?at=1&x=2", "/0123/?q=%22onerror%22", "/0123/?q=" + "%3Cscript%3E:"} {
		code, page := get(t, s, path)
		require.Equal(t, http.StatusOK, code, path)
		require.NotContains(t, page, "<script>", path)
		require.NotContains(t, page, "<img", path)
		for _, c := range []string{"\x1b", "\x00", "\u202e", "\u200b"} {
			require.NotContains(t, page, c, path)
		}
	}
	_, page := get(t, s, "/0123/rollout/"+string(at.ID))
	require.Contains(t, page, "␛[2J␀&lt;U&#43;202E&gt;txt&lt;U&#43;200B&gt;&amp;amp;&#34;&#39;")
}

func TestVisible(t *testing.T) {
	for text, want := range map[string]string{
		"plain\n\ttext é 漢 👩‍🚀": "plain\n\ttext é 漢 👩‍🚀", "a\r\x7f": "a␍␡", "\xff\xfea": "<FF><FE>a", "\u2066\ufeff": "<U+2066><U+FEFF>", "\ufffd": "<U+FFFD>",
	} {
		require.Equal(t, want, visible(text), "%q", text)
	}
}

func TestAccess(t *testing.T) {
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1})}, Key: "secret", HostName: "node7"})
	host := func(name string) func(*http.Request) { return func(r *http.Request) { r.Host = name } }
	bearer := func(r *http.Request) { r.Header.Set("Authorization", "Bearer secret") }
	for name, c := range map[string]struct {
		path   string
		change []func(*http.Request)
		want   int
	}{
		"no key":             {"/", nil, http.StatusForbidden},
		"wrong key":          {"/?key=guess", nil, http.StatusForbidden},
		"other name":         {"/?key=secret", []func(*http.Request){host("evil.example:80")}, http.StatusForbidden},
		"allowed name":       {"/metrics", []func(*http.Request){host("node7:8090"), bearer}, http.StatusOK},
		"IPv6":               {"/metrics", []func(*http.Request){host("[::1]:8090"), bearer}, http.StatusOK},
		"a write is refused": {"/", []func(*http.Request){bearer, func(r *http.Request) { r.Method = http.MethodPost }}, http.StatusMethodNotAllowed},
	} {
		code, _ := get(t, s, c.path, c.change...)
		require.Equal(t, c.want, code, name)
	}
	r := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/0123/rollout/x?key=secret&q=a", nil)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	require.Contains(t, w.Body.String(), `url=./x?q=a"`, "the key leaves the address")
	cookie := w.Result().Cookies()[0]
	require.True(t, cookie.HttpOnly)
	code, _ := get(t, s, "/0123/", func(r *http.Request) { r.AddCookie(cookie) })
	require.Equal(t, http.StatusOK, code)
}

func TestDamagedRunsAreShown(t *testing.T) {
	whole2 := func(t *testing.T) (string, *dataset.Run) {
		dir := made(t, viewtest.Run{ID: "0123456789", Name: "sums", Tasks: 4, Size: 2, ShardBytes: 1})
		run, err := dataset.Read(dir)
		require.NoError(t, err)
		return dir, run
	}
	for name, c := range map[string]struct {
		damage func(t *testing.T, dir string, run *dataset.Run)
		says   string
		state  string
	}{
		"flipped byte": {func(t *testing.T, dir string, run *dataset.Run) {
			path := filepath.Join(dir, run.Manifest.Shards[2].Name)
			b, err := os.ReadFile(path)
			require.NoError(t, err)
			b[len(b)/2] ^= 1
			require.NoError(t, os.WriteFile(path, b, 0o600))
		}, "without the rollouts of a shard that cannot be read: read shards/", "damaged"},
		"missing shard": {func(t *testing.T, dir string, run *dataset.Run) {
			require.NoError(t, os.Remove(filepath.Join(dir, run.Manifest.Shards[0].Name)))
		}, "without the rollouts of a shard that cannot be read: read shards/", "damaged"},
		"no manifest": {func(t *testing.T, dir string, _ *dataset.Run) {
			require.NoError(t, os.Remove(filepath.Join(dir, "manifest.json")))
		}, "has no manifest.json", "not complete"},
		"half a manifest": {func(t *testing.T, dir string, _ *dataset.Run) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, "manifest.json"), []byte("{"), 0o600))
		}, "manifest.json: the file is damaged", "damaged"},
		"half a line of metrics": {func(t *testing.T, dir string, _ *dataset.Run) {
			f, err := os.OpenFile(filepath.Join(dir, "metrics.jsonl"), os.O_APPEND|os.O_WRONLY, 0)
			require.NoError(t, err)
			_, err = f.WriteString(`{"elapsed_s": 99`)
			require.NoError(t, err)
			require.NoError(t, f.Close())
		}, "<dt>time</dt><dd>10 s</dd>", "finished"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, run := whole2(t)
			c.damage(t, dir, run)
			s := serve(t, Config{Runs: []string{dir}})
			code, page := get(t, s, "/0123/")
			require.Equal(t, http.StatusOK, code)
			require.Contains(t, page, c.says)
			require.Contains(t, page, ">"+c.state+"</span>")
		})
	}
}

func TestADeletedRunIsNotARun(t *testing.T) {
	dirs := []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1}), made(t, viewtest.Run{ID: "9876543210", Tasks: 1, Size: 1})}
	s := serve(t, Config{Runs: dirs})
	require.NoError(t, os.RemoveAll(dirs[1]))
	_, page := get(t, s, "/")
	require.Equal(t, 1, strings.Count(page, ">no run</span>"))
}

func TestLongTextIsLoadedInParts(t *testing.T) {
	slowtest.Mark(t)
	long := strings.Repeat("0123456789abcde\n", 1<<16) + "the end"
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Text: func(int, int) [4]string { return [4]string{long, "a", "b", "c"} }})}})
	id := string(whole(t, s, 0).Parts[0].whole().Rollouts[0].ID)
	_, page := get(t, s, "/0123/rollout/"+id)
	require.Less(t, len(page), 100<<10)
	require.Contains(t, page, "the end", "the end of a long text is found without a click")
	_, next, ok := strings.Cut(page, `class="more" href="../text/`)
	require.True(t, ok)
	next, _, _ = strings.Cut(next, `"`)
	read := headBytes
	for {
		code, part := get(t, s, "/0123/text/"+strings.ReplaceAll(next, "&amp;", "&"))
		require.Equal(t, http.StatusOK, code)
		_, text, _ := strings.Cut(part, `<div class="text">`)
		text, _, _ = strings.Cut(text, "</div>")
		read += len(text)
		_, more, ok := strings.Cut(part, `class="more" href="`)
		if !ok {
			break
		}
		more, _, _ = strings.Cut(more, `"`)
		next = id + more
	}
	require.Equal(t, len(long)-tailBytes, read, "no byte is left out or shown twice")
}

func TestRoundingIsNoDifference(t *testing.T) {
	mean, around := interval([]float64{0.1, 0.2, -0.3, 0})
	require.Zero(t, mean)
	require.InDelta(t, 0.34374, around[1], 1e-5) // 3.18245 standard errors
	sum := 0.1
	sum += 0.2
	var pair taskPair
	pair.A.Mean, pair.B.Mean = &sum, new(0.3)
	require.Zero(t, pair.Diff())
}

func TestCompare(t *testing.T) {
	a := made(t, viewtest.Run{ID: "aaaaaaaaaa", Name: "a", Tasks: 4, Size: 2, Reward: func(int, int) float64 { return 0 }})
	b := made(t, viewtest.Run{ID: "bbbbbbbbbb", Name: "b", Tasks: 3, Size: 2, Reward: func(task, _ int) float64 { return float64(task % 2) }})
	s := serve(t, Config{Runs: []string{a, b}})
	_, page := get(t, s, "/compare/aaaaaaaa/bbbbbbbb")
	for _, want := range []string{"On 3 tasks", "0.333 higher", "-1.101 to 1.768", "1 task of " + filepath.Base(a), "<code>name</code>"} {
		require.Contains(t, page, want)
	}
}

func TestRunsAreCalledByTheirFolders(t *testing.T) {
	for _, c := range []struct{ dirs, want []string }{
		{[]string{"runs/a"}, []string{"a"}},
		{[]string{"runs/a", "runs/b/"}, []string{"a", "b"}},
		{[]string{"a/out", "b/out", "/c"}, []string{"a/out", "b/out", "/c"}},
		{[]string{"runs/a", "./runs/a"}, []string{"a", "a"}},
		{[]string{"/"}, []string{""}},
	} {
		require.Equal(t, c.want, called(c.dirs), "%q", c.dirs)
	}
	dir := t.TempDir()
	var dirs []string
	for _, name := range []string{"short", "long"} {
		dirs = append(dirs, filepath.Join(dir, name))
		require.NoError(t, viewtest.Run{ID: name + "-0123456789", Name: "run", Tasks: 1, Size: 2}.Write(dirs[len(dirs)-1]))
	}
	s := serve(t, Config{Runs: dirs})
	for _, path := range []string{"/", "/compare/short-01/long-012"} {
		_, page := get(t, s, path)
		require.Contains(t, page, ">short")
		require.Contains(t, page, ">long")
	}
}

func TestACallThatFailedIsNotOK(t *testing.T) {
	calls := []dataset.AttemptInfo{{Name: "search", Status: rollout.ParseOK}, {Name: "submit", Status: rollout.ParseOK}}
	require.Equal(t, []verdict{{OK: true, What: "search"}, {OK: true, What: "submit"}}, verdicts(dataset.TurnInfo{Attempts: calls}))
	failed := dataset.TurnInfo{Attempts: calls, Failure: &dataset.FailureInfo{Cause: "bad_arguments"}}
	require.Equal(t, []verdict{{What: "search, submit: bad arguments"}}, verdicts(failed))
}

func TestMistakesOpenTheirTurn(t *testing.T) {
	refuse := func(task, member int) bool { return task == 1 && member > 1 }
	s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 3, Size: 4, Refuse: refuse})}})
	_, page := get(t, s, "/0123/?show=mistakes")
	require.Contains(t, page, `show=rollouts" title="Show the rollouts with this mistake">2</a>`)
	_, link, ok := strings.Cut(page, `class="open" href="`)
	require.True(t, ok)
	link, _, _ = strings.Cut(link, `"`)
	path, anchor, _ := strings.Cut(link, "#")
	require.Equal(t, "found", anchor)
	_, page = get(t, s, "/0123/"+path)
	require.Contains(t, page, `<section class="step found" id="t2" tabindex="-1"><span id="found"></span>`)
	require.Equal(t, 1, strings.Count(page, "step found"))
	require.Contains(t, page, `id="next"`, "the other rollout with the mistake")
}

// A job that is started again with --replace has the same run id.
func TestReplacedRunIsIndexedAgain(t *testing.T) {
	r := viewtest.Run{ID: "0123456789", Tasks: 2, Size: 2}
	dir := made(t, r)
	s := serve(t, Config{Runs: []string{dir}})
	require.Equal(t, 1, whole(t, s, 0).facts().sum.Positive)
	require.NoError(t, os.RemoveAll(dir))
	r.Reward = func(int, int) float64 { return 1 }
	require.NoError(t, r.Write(dir))
	s.runs[0].looked = time.Time{}
	now := whole(t, s, 0)
	require.Equal(t, 4, now.facts().sum.Positive)
	_, err := place{now.Parts[0], 0}.rows()
	require.NoError(t, err)
}

func TestBarsCountOnlyTasksWithAReward(t *testing.T) {
	two := 2.0
	for name, c := range map[string]struct {
		tasks []dataset.TaskLine
		want  int
	}{
		"no reward":   {[]dataset.TaskLine{{}}, 0},
		"one of two":  {[]dataset.TaskLine{{Mean: &two}, {}}, 1},
		"both of two": {[]dataset.TaskLine{{Mean: &two}, {Mean: &two}}, 2},
	} {
		n := 0
		var groups []group
		for _, line := range c.tasks {
			groups = append(groups, group{TaskLine: line})
		}
		for _, b := range bars(slices.Values(groups)) {
			n += b.Tasks
		}
		require.Equal(t, c.want, n, name)
	}
}
