package jobs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/policy/server"
	"focus/rollout"
)

const (
	// The embedded model has seen nothing like these tasks, and the word in the hints appears nowhere else.
	taughtTasks = `{"prompt": "Apples: 3 5", "answer": 8, "solution": "zebra 8"}
{"prompt": "Apples: 2 7", "answer": 9, "solution": "zebra 9"}
{"prompt": "Apples: 1 4", "answer": 5, "solution": "zebra 5"}`
	probeText = "A train leaves"
)

// fakeTeacher is a server whose logprob of an id depends on all ids before it, so any shift shows.
type fakeTeacher struct {
	url    string
	close  func()
	rename func(weights string)
	oracle *server.Policy
	text   func([]rollout.TokenID) string
	encode func(string) []rollout.TokenID

	mu sync.Mutex
	// read has the texts of the rows that it has scored, and fails says whether it refuses the next one.
	read  []string
	fails func(answered int) bool
}

func newFakeTeacher(t *testing.T, seed uint64) *fakeTeacher {
	t.Helper()
	c, tok := serving(t)
	c.Seed = seed
	srv, err := fake.Start(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, srv.Close()) })
	f := &fakeTeacher{rename: srv.SetWeights, encode: c.Encode, text: func(ids []rollout.TokenID) string {
		var b []byte
		for _, id := range ids {
			b = append(b, tok.Bytes(id)...)
		}
		return string(b)
	}}
	direct := server.Defaults()
	direct.URL, direct.Tokenizer = srv.URL, modelDir
	f.oracle, err = server.Open(t.Context(), direct)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.oracle.Close()) })
	require.NoError(t, f.oracle.Probe(t.Context()))

	to, err := url.Parse(srv.URL)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.Transport, proxy.ErrorHandler = &http.Transport{DisableKeepAlives: true}, func(http.ResponseWriter, *http.Request, error) {}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a request that was cut is not JSON
		r.Body = io.NopCloser(bytes.NewReader(body))
		if f.takes(body) {
			proxy.ServeHTTP(w, r)
		} else {
			http.Error(w, "out of memory", http.StatusInternalServerError)
		}
	}))
	t.Cleanup(front.Close)
	f.url, f.close = front.URL, front.Close
	return f
}

func (f *fakeTeacher) takes(body []byte) bool {
	var r struct {
		Prompt []rollout.TokenID
		Echo   bool
	}
	if json.Unmarshal(body, &r) != nil || !r.Echo || strings.Contains(f.text(r.Prompt), probeText) {
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fails != nil && f.fails(len(f.read)) {
		return false
	}
	f.read = append(f.read, f.text(r.Prompt))
	return true
}

// next returns what it has read since the last call, and says when it fails from now on.
func (f *fakeTeacher) next(fails func(answered int) bool) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	read := f.read
	f.read, f.fails = nil, fails
	return read
}

func (f *fakeTeacher) section(keys ...string) string {
	return fmt.Sprintf("{%s}", strings.Join(append([]string{"kind: server", "url: '" + f.url + "'", "tokenizer: " + modelDir}, keys...), ", "))
}

// scores returns its logprobs for the sampled ids of a row, after this prompt.
func (f *fakeTeacher) scores(t *testing.T, prompt []rollout.TokenID, s *dataset.Sample) []float32 {
	t.Helper()
	got, err := f.oracle.Score(t.Context(), rollout.NewTokens(prompt...), s.TokenIDs[s.PromptLen:])
	require.NoError(t, err)
	got = append(make([]float32, s.PromptLen), got...)
	for i, sampled := range s.SampledMask {
		if sampled == 0 {
			got[i] = 0
		}
	}
	return got
}

func teacherLogprobs(s *dataset.Sample) []float32 {
	a, _ := s.Arrays.Whole(rollout.ArrayTeacherLogprobs, s.Len())
	return a.Floats()
}

// taughtJob has neither an environment nor a reward.
func taughtJob(t *testing.T, teacher string) string {
	return jobFile(t, fmt.Sprintf("{tasks: %q, policy: tinylm, teacher: %s, credit: distill, search: {size: 2}, agent: {max_tokens: 6}}", textFile(t, "tasks.jsonl", taughtTasks), teacher))
}

func TestTeacherScoresEveryShape(t *testing.T) {
	slowtest.Mark(t)
	f := newFakeTeacher(t, 1)
	for _, c := range []struct {
		name string
		set  []string
	}{
		{"tools", []string{quickstart}},
		{"a tree", []string{quickstart, "--set", "search={kind: spo-tree, widths: [2, 2]}"}},
		{"folds", []string{quickstart, "--set", "context={kind: summarize, trigger: {kind: prompt_tokens, max: 150}, max_reply_tokens: 8}"}},
		{"segments", []string{repository + "/examples/countdown.yaml", "--set", "search={kind: spo-tree, widths: [2, 2]}"}},
		{"prefill", []string{repository + "/examples/questions/job.yaml", "--set", "reward=[]", "--set", "tasks={prefill: true, count: 1, path: " +
			textFile(t, "begun.jsonl", `{"prompt": [{"role": "user", "content": "3 5"}, {"role": "assistant", "content": "3"}]}`) + "}"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := newDir(t)
			ran(t, slices.Concat(c.set[:1], []string{"--out", dir, "--set", "tasks.count=1", "--set", "search.size=2", "--set", "agent.max_steps=4",
				"--set", "agent.max_tokens=32", "--set", "teacher=" + f.section(), "--set", "credit=distill"}, c.set[1:])...)
			rows := samplesIn(t, dir)
			assert.LessOrEqual(t, len(f.next(nil)), len(rows), "one request for each row is enough")
			assert.Equal(t, c.name == "folds", slices.ContainsFunc(rows, func(s *dataset.Sample) bool { return s.Kind == dataset.KindFold }))
			for _, s := range rows {
				want := f.scores(t, s.TokenIDs[:s.PromptLen], s)
				require.Equal(t, want, teacherLogprobs(s))
				for i := range want {
					require.InDelta(t, want[i]-s.Logprobs[i], s.Advantages[i], 1e-5)
					require.Equal(t, s.SampledMask[i] == 1, s.Weights[i] > 0)
				}
			}
		})
	}
}

func TestDistillNeedsNoRewardAndNoSpread(t *testing.T) {
	file, dir := taughtJob(t, "{hint: solution}"), newDir(t)
	code, out, errs := focus(t, "run", file, "--out", dir, "--set", "search.size=1")
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.NotRegexp(t, "zero variance|unscored|without a reward|learns nothing", out+errs)
	for _, s := range samplesIn(t, dir) {
		assert.Nil(t, s.Reward)
		assert.True(t, s.Valid && !s.Info.ZeroSpread)
		assert.NotZero(t, s.Advantages[s.PromptLen])
	}
}

func TestDistillIsAddedToTheAdvantageOfAReward(t *testing.T) {
	slowtest.Mark(t)
	f := newFakeTeacher(t, 1)
	play := func(sets ...string) []*dataset.Sample {
		dir := newDir(t)
		args := []string{repository + "/examples/train/job.yaml", "--out", dir, "--set", "tasks.count=4"}
		for _, set := range sets {
			args = append(args, "--set", set)
		}
		ran(t, args...)
		return slices.SortedFunc(slices.Values(samplesIn(t, dir)), func(a, b *dataset.Sample) int { return strings.Compare(string(a.SampleID), string(b.SampleID)) })
	}
	plain, stored := play(), play("teacher="+f.section())
	require.True(t, slices.ContainsFunc(plain, func(s *dataset.Sample) bool { return s.Advantages[s.PromptLen] != 0 }))
	for i, s := range play("teacher="+f.section(), "credit={kind: combine, terms: [{method: grpo}, {method: distill, weight: 0.25}]}") {
		assert.Empty(t, plain[i].Arrays)
		assert.Equal(t, plain[i].Advantages, stored[i].Advantages, "a teacher alone changes no advantage")
		for k, lp := range teacherLogprobs(stored[i]) {
			require.InDelta(t, plain[i].Advantages[k]+0.25*(lp-s.Logprobs[k]), s.Advantages[k], 1e-5)
		}
	}
}

// The sources of the mixture have two teachers, of which one gets a hint.
func TestOnlyItsTeacherReadsAHint(t *testing.T) {
	slowtest.Mark(t)
	usual := newFakeTeacher(t, 1)
	own := newFakeTeacher(t, 2)
	dir := newDir(t)
	ran(t, taughtJob(t, usual.section()), "--out", dir, "--set", "mix=[{name: usual}, {name: own, teacher: "+own.section("hint: solution")+"}]")
	rows := samplesIn(t, dir)
	require.Len(t, rows, 12)
	for _, s := range rows {
		by, prompt := usual, s.TokenIDs[:s.PromptLen]
		text := by.text(prompt)
		assert.NotContains(t, text+string(s.Messages), "zebra")
		if s.Info.Task.Source == "own" {
			by, prompt = own, own.encode(strings.Replace(text, "<|im_end|>", "\n\nzebra "+string(s.Info.Task.Truth)+"<|im_end|>", 1))
		}
		require.Equal(t, by.scores(t, prompt, s), teacherLogprobs(s))
	}
}

// A file of tasks gives these columns to the policy because of their names.
func TestAHintThatThePolicyWouldReadIsRefused(t *testing.T) {
	for _, column := range []string{"system_prompt", "input"} {
		tasks := textFile(t, "tasks.jsonl", `{"instruction": "3 5", "`+column+`": "zebra 8"}`)
		code, _, errs := focus(t, "run", taughtJob(t, "{hint: "+column+"}"), "--out", newDir(t), "--set", "tasks="+tasks)
		assert.Equal(t, cmd.ExitRefused, code, column)
		assert.Contains(t, errs, "so the policy would read it too", column)
	}
}

func TestATeacherIsAskedNothingTwice(t *testing.T) {
	slowtest.Mark(t)
	f := newFakeTeacher(t, 1)
	file := taughtJob(t, f.section("connections: 1", "retries: 0"))
	uninterrupted := newDir(t)
	dir := newDir(t)
	want := ran(t, file, "--out", uninterrupted).Verified.Digest
	all := f.next(func(answered int) bool { return answered == 3 })

	code, _, errs := focus(t, "run", file, "--out", dir, "--set", "run={concurrency: 1, outage_wait: 1ms}")
	require.Equal(t, cmd.ExitGaveUp, code, errs)
	assert.Contains(t, errs, "the teacher cannot score task")
	failures := 0
	before := f.next(func(int) bool { failures++; return failures <= 2 })
	assert.Equal(t, want, ran(t, file, "--out", dir, "--resume").Verified.Digest, "an outage is waited for")
	assert.ElementsMatch(t, all, append(before, f.next(nil)...))

	assert.Equal(t, want, ran(t, file, "--out", newDir(t), "--reuse", dir).Verified.Digest)
	assert.Empty(t, f.next(nil))

	// Both servers have the same name for their model.
	other, again := newFakeTeacher(t, 2), newDir(t)
	assert.Zero(t, ran(t, file, "--out", again, "--reuse", dir, "--set", "teacher.url="+other.url).Replies.Asked)
	for _, s := range samplesIn(t, again) {
		require.Equal(t, other.scores(t, s.TokenIDs[:s.PromptLen], s), teacherLogprobs(s))
	}

	f.close()
	assert.Equal(t, want, ran(t, file, "--out", newDir(t), "--reuse", dir).Verified.Digest, "the teacher's server is not needed")

	other.close()
	code, _, errs = focus(t, "run", file, "--out", newDir(t), "--reuse", dir, "--set", "teacher.url="+other.url)
	assert.Equal(t, cmd.ExitRefused, code, "the old answers are not those of a teacher at another address")
	assert.Contains(t, errs, "no server answers")
}

func TestResumeRefusesAnotherTeacher(t *testing.T) {
	f, other := newFakeTeacher(t, 1), newFakeTeacher(t, 2)
	file, dir := taughtJob(t, f.section("retries: 0")), newDir(t)
	f.next(func(int) bool { return true })
	code, _, errs := focus(t, "run", file, "--out", dir, "--set", "run.outage_wait=-1s")
	require.Equal(t, cmd.ExitGaveUp, code, errs)
	code, _, errs = focus(t, "run", file, "--out", dir, "--resume", "--set", "teacher.url="+other.url)
	assert.NotEqual(t, cmd.ExitDone, code)
	assert.Contains(t, errs, "teacher is not that of the run")
}

func TestWarningWhenATeacherGetsOtherWeights(t *testing.T) {
	slowtest.Mark(t)
	f := newFakeTeacher(t, 1)
	f.rename("first")
	f.next(func(int) bool { f.rename("second"); return false })
	code, _, errs := focus(t, "run", taughtJob(t, f.section()), "--out", newDir(t), "--set", "run.concurrency=1")
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.Contains(t, errs, "teacher no longer has the weights first")
}

// The job must stop exactly if a teacher with the weights of the policy gives advantages.
func TestDistillAtAnotherTemperatureIsRefused(t *testing.T) {
	slowtest.Mark(t)
	file := taughtJob(t, "tinylm")
	for _, set := range [][2]string{{"1", "processed"}, {"2", "processed"}, {"2", "raw"}} {
		dir := newDir(t)
		args := []string{file, "--set", "sampling.temperature=" + set[0], "--set", "policy.logprobs=" + set[1]}
		ran(t, append(args, "--out", dir, "--set", "warnings={teacher-temperature: ignore}")...)
		code, _, errs := focus(t, append([]string{"run", "--out", newDir(t)}, args...)...)
		moves := slices.ContainsFunc(samplesIn(t, dir), func(s *dataset.Sample) bool { return max(slices.Max(s.Advantages), -slices.Min(s.Advantages)) > 0.01 })
		assert.Equal(t, moves, strings.Contains(errs, "Set `sampling.temperature: 1`"), set)
		assert.Equal(t, moves, code == cmd.ExitRefused, set)
	}
}

// Under the race detector, this also shows that a teacher does not read what the engine notes about rewards.
func TestATeacherScoresRolloutsWhoseRewardBroke(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	f, dir := newFakeTeacher(t, 1), newDir(t)
	reward := textFile(t, "score.py", "def score(response, answer): return 1 / (int(answer) - 9)")
	ran(t, taughtJob(t, f.section()), "--out", dir, "--set", "reward={on_error: zero, path: "+reward+"}", "--set", "python.workers=1")
	rows := samplesIn(t, dir)
	require.Len(t, rows, 6)
	for _, s := range rows {
		assert.Equal(t, string(s.Info.Task.Truth) == "9", s.Info.Volatile != nil && s.Info.Volatile.RewardFailures != nil)
		assert.Equal(t, f.scores(t, s.TokenIDs[:s.PromptLen], s), teacherLogprobs(s))
	}
}

func TestRowsBeyondTheTeachersWindowAreNotTrained(t *testing.T) {
	const window = 128
	f, dir := newFakeTeacher(t, 1), newDir(t)
	tasks := textFile(t, "long.jsonl", `{"prompt": "3 5"}`+"\n"+`{"prompt": "`+strings.Repeat("7 ", window)+`"}`)
	code, _, errs := focus(t, "run", taughtJob(t, f.section(fmt.Sprint("window: ", window))), "--out", dir, "--set", "tasks="+tasks)
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.Contains(t, errs, "teacher's window of 128 tokens")
	var invalid []string
	for _, s := range samplesIn(t, dir) {
		assert.Equal(t, s.Len() < window, s.Valid)
		assert.Equal(t, s.Valid, s.Advantages != nil && teacherLogprobs(s) != nil)
		invalid = append(invalid, s.Info.Invalid)
	}
	assert.ElementsMatch(t, []string{"", "", "teacher-window", "teacher-window"}, invalid)
}

func TestTeachersAreRefused(t *testing.T) {
	slowtest.Mark(t)
	f, swapped := newFakeTeacher(t, 1), t.TempDir()
	require.NoError(t, os.CopyFS(swapped, os.DirFS(modelDir)))
	name := filepath.Join(swapped, "tokenizer.json")
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(name, []byte(strings.NewReplacer("<tool_call>", "</tool_call>", "</tool_call>", "<tool_call>").Replace(string(text))), 0o600))
	file := taughtJob(t, "{hint: solution}")
	for _, c := range []struct{ set, want string }{
		{"teacher={kind: tinylm, model: " + swapped + "}", "teacher: it has another tokenizer"},
		{"teacher=" + f.section("top_k: 1"), "lower top_k"},
		{"teacher.top_k=-1", "top_k: -1"},
		{"teacher=self", "hint: is missing"},
		{"teacher.hint=nothing", `no text in the column "nothing"`},
		{"teacher={url: 'http://127.0.0.1:1'}", "it is a key of"},
		{"credit=grpo", "set `credit: distill`"},
		{"credit.drop_zero_spread=true", "drop_zero_spread: would drop"},
	} {
		t.Run(c.set, func(t *testing.T) {
			code, _, errs := focus(t, "run", file, "--out", newDir(t), "--set", c.set)
			assert.Equal(t, cmd.ExitRefused, code, c.set)
			assert.Contains(t, errs, c.want, c.set)
		})
	}
	code, _, errs := focus(t, "run", quickstart, "--out", newDir(t), "--set", "credit=distill")
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Contains(t, errs, "teacher: is missing")
}

func TestEvaluationAsksNoTeacher(t *testing.T) {
	f := newFakeTeacher(t, 1)
	f.close()
	file := taughtJob(t, f.section())
	code, _, errs := focus(t, "eval", file, "--set", "reward=exact", "--set", "mix=[{name: a}, {name: b, teacher: "+f.section()+"}]")
	require.Equal(t, cmd.ExitDone, code, errs)
}
