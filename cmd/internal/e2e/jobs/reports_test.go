package jobs

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// twoTokens are the keys of a job whose replies are all cut.
const twoTokens = "policy: tinylm\nagent: {max_tokens: 2}\nsearch: {kind: group, size: 2}\n"

const oneSum = `{"id": "a", "prompt": "1+1", "answer": 2}` + "\n"

func samplesIn(t *testing.T, dir string) (all []*dataset.Sample) {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for s, err := range run.Samples() {
		require.NoError(t, err)
		all = append(all, s)
	}
	require.NotEmpty(t, all)
	return all
}

func TestCutRepliesAreReportedAndMasked(t *testing.T) {
	file, dir := jobFile(t, twoTokens+"reward: number\ncredit: {kind: grpo, overlong: mask}\ntasks: "+textFile(t, "t.jsonl", oneSum)), newDir(t)
	out := allPrinted(t, "run", file, "--out", dir)
	require.Regexp(t, `truncated +2 of 2 rollouts`, out)
	require.Contains(t, out, "agent.max_tokens (now 2)")
	for _, s := range samplesIn(t, dir) {
		require.Equal(t, []any{true, rollout.StopMaxTokens, dataset.InvalidOverlong}, []any{s.Truncated, s.StopReason, s.Info.Invalid})
	}
	require.Contains(t, allPrinted(t, "inspect", dir, "--truncated"), "truncated  2 of 2")
	r, _, _ := evaluated(t, file)
	require.Equal(t, 4, r.Results[0].Cut)
}

func TestOverlongPromptIsNamed(t *testing.T) {
	rows := textFile(t, "t.jsonl", oneSum+fmt.Sprintf(`{"id": "long", "prompt": %q, "answer": 2}`, strings.Repeat("1+", 5000)))
	file, dir := jobFile(t, twoTokens+"reward: number\ntasks: "+rows), newDir(t)
	for _, args := range [][]string{{"run", file, "--out", dir}, {"inspect", dir, "--failed"}, {"eval", file}} {
		require.Regexp(t, `t.jsonl:2: .*the prompt has 100\d\d tokens, and the model's window is \d+`, allPrinted(t, args...))
	}
	require.Regexp(t, `(?m)^long +2 `, allPrinted(t, "inspect", dir, "--tasks"))
}

func TestEvalOfAnotherFileKeepsThePrompt(t *testing.T) {
	file, dir := jobFile(t, twoTokens+"reward: number\ntasks: {path: gone.jsonl, offset: 9, epochs: 2, system: Be brief., columns: {prompt: q}}"), newDir(t)
	rows := textFile(t, "test.jsonl", `{"q": "1", "answer": 1}`+"\n"+`{"q": "2", "answer": 2}`)
	r, _, errs := evaluated(t, file, "--set", "tasks="+rows, "--count", "1", "--rollouts", "1", "--out", dir)
	require.Contains(t, r.Played, "the first 1 of 2 tasks")
	require.NotContains(t, errs, "own dataset")
	all := samplesIn(t, dir)
	require.Len(t, all, 1)
	require.Contains(t, string(all[0].Messages), "Be brief.")
}

// Both sources have a task with the id a, and it comes in two epochs.
func TestReportsBySource(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	source := func(name string, weight int, reward string) string {
		return fmt.Sprintf("- {name: %s, weight: %d, reward: %s}\n", name, weight, textFile(t, name+".py", "def score(response):\n    return "+reward))
	}
	file := jobFile(t, twoTokens+"tasks: {epochs: 2, path: "+textFile(t, "t.jsonl", oneSum)+"}\nmix:\n"+source("easy", 1, "1")+source("hard", 1, "0.25"))
	dir := newDir(t)
	require.Contains(t, allPrinted(t, "run", file, "--out", dir), "hard: 4 rollouts, mean reward 0.250")
	out := allPrinted(t, "inspect", dir, "--source", "hard")
	require.Contains(t, out, "8 of 2 tasks in 4 groups")
	require.Contains(t, out, "easy: 4 rollouts in 2 groups, mean reward 1.000")
	require.NotContains(t, out, "easy/a")
	require.Regexp(t, `hard/a +4 +0.250 .* 0.000\n`, allPrinted(t, "inspect", dir, "--tasks"))
	require.Regexp(t, `mean of hard +1.000`, allPrinted(t, "inspect", dir, "--tasks", "--above", "0"))
	require.Contains(t, allPrinted(t, "tail", dir), "hard/a (draw 1)")
	require.Regexp(t, `easy +1 +100.0 %\nhard +1 +0.0 %`, allPrinted(t, "eval", file, "--set", "mix.0.weight=9"))
}

func TestSecretsAndEscapesReachNoOutput(t *testing.T) {
	slowtest.NeedPython(t)
	t.Setenv("JUDGE_API_KEY", "SECRETenv")
	judge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "SECRETpw" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = fmt.Fprint(w, `{"scores": [1, 1]}`)
	}))
	defer judge.Close()
	code := textFile(t, "leaky.py", `import os
class Leaky:
    def __init__(self, api_key): self.key = api_key
    def __call__(self, response, answer):
        print("got", self.key, flush=True)
        if answer == 2: return 0
        raise ValueError(f"\x1b[31m {len(self.key)} {self.key} {os.environ['JUDGE_API_KEY']}")
`)
	rows := textFile(t, "t.jsonl", `{"id": "b", "prompt": "1", "answer": 1, "c\u001b[31m\u009b": 1}`+"\n"+oneSum)
	file, dir := jobFile(t, twoTokens+fmt.Sprintf("tasks: %s\nreward: [{path: %s, args: {api_key: SECRETarg}, on_error: zero}, {kind: http, url: %q}]",
		rows, code, strings.Replace(judge.URL, "//", "//me:SECRETpw@", 1))), newDir(t)
	out := allPrinted(t, "run", file, "--out", dir)
	require.Contains(t, out, `\x1b[31m 9 *** ***`)
	require.Equal(t, new(1.0), samplesIn(t, dir)[0].Reward)
	out += allPrinted(t, "run", file, "--out", dir, "--resume", "--set", "reward.0.args.api_key=SECRETnew") + allPrinted(t, "tasks", file)
	require.NotRegexp(t, "SECRET|\x1b|\u009b", out)
	require.FileExists(t, filepath.Join(dir, "python.log"))
	requireNoSecret(t, dir)
}

func TestErrorOfAToolHasNoSecret(t *testing.T) {
	slowtest.NeedPython(t)
	t.Setenv("SEARCH_API_KEY", "SECRETenv")
	tools := textFile(t, "tools.py", `import os
class Sums:
    def reset(self): pass
    def calculator(self, expression: str) -> str:
        """One operation on two integers."""
        raise ValueError("bad request with " + os.environ["SEARCH_API_KEY"])
    def submit(self, answer: int) -> str:
        """Give the answer."""
        return "done"
`)
	rows, dir := textFile(t, "t.jsonl", `{"prompt": "3*4-5", "answer": 7}`), newDir(t)
	file := jobFile(t, fmt.Sprintf("tasks: {path: %s, system: %q}\nenv: %s\nreward: number\npolicy: tinylm\nagent: {max_steps: 1, max_tokens: 48}\nsearch: {kind: group, size: 1}\nsampling: {temperature: 0}",
		rows, "Work out the expression with calculator, one operation at a time. Then submit.", tools))
	require.NotContains(t, allPrinted(t, "run", file, "--out", dir), "SECRET")
	require.Contains(t, string(samplesIn(t, dir)[0].Messages), "bad request with ***")
	requireNoSecret(t, dir)
}

func requireNoSecret(t *testing.T, dir string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		require.False(t, strings.Contains(string(text), "SECRET"), path)
		return err
	}))
}
