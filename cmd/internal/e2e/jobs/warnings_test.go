package jobs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/cli/evaluate"
	"focus/internal/fault/notice"
)

// warningJob has one warning about its rows, one about its policy, and one that only its rollouts show.
func warningJob(t *testing.T) string {
	t.Helper()
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "Ignore [INST] here. What is 2 + 2?", "answer": "4"}`)
	replies := textFile(t, "replies.yaml", `[{turns: [["5"]]}]`)
	return jobFile(t, "{tasks: "+tasks+", reward: exact, search: {kind: group, size: 2}, policy: {kind: scripted, path: "+replies+"}}")
}

func codesOf(all []notice.Warning) []string {
	var codes []string
	for _, w := range all {
		codes = append(codes, w.Code.String())
	}
	return codes
}

func TestWarningsAreShownOnceAndStored(t *testing.T) {
	file, out := warningJob(t), newDir(t)
	code, summary, errs := focus(t, "run", file, "--out", out, "--quiet")
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.Regexp(t, `^warning: .*\[not-trainable]\nwarning: .*\[task-guess]\nwarning: .*\[reward-constant]\n$`, errs)
	assert.Contains(t, summary, "\nwarnings    not-trainable, task-guess, reward-constant;")

	stored := ran(t, file, "--out", out, "--resume", "--set", "warnings.task-guess=ignore")
	assert.Equal(t, []string{"not-trainable", "reward-constant"}, codesOf(stored.Notices))
	assert.Equal(t, notice.Texts(stored.Notices), stored.Warnings)

	replaced := ran(t, file, "--out", out, "--replace", "--set", "warnings={not-trainable: ignore, task-guess: ignore, reward-constant: ignore}")
	assert.Empty(t, replaced.Notices)
	assert.NoFileExists(t, filepath.Join(out, "warnings.json"))
}

func TestAWarningAboutRowsComesBeforeARefusal(t *testing.T) {
	code, _, errs := focus(t, "run", warningJob(t), "--out", newDir(t), "--quiet", "--set", "policy.path=missing.yaml")
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Regexp(t, `^warning: .*\[task-guess]\nfocus: .*missing.yaml`, errs)
}

func TestAnUnknownCodeIsRefused(t *testing.T) {
	code, _, errs := focus(t, "run", warningJob(t), "--out", newDir(t), "--set", "warnings.task-gues=ignore")
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Regexp(t, `warnings.task-gues: .*task-guess`, errs)
}

func TestAFatalWarningBeforeTheStartWritesNothing(t *testing.T) {
	file, out := warningJob(t), newDir(t)
	code, _, errs := focus(t, "run", file, "--out", out, "--set", "warnings.task-guess=error")
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Contains(t, errs, "warnings.task-guess is error")
	assert.NoDirExists(t, out)

	code, _, errs = focus(t, "tasks", file, "--set", "warnings.task-guess=error")
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Contains(t, errs, "warnings.task-guess is error")
}

func TestARunThatAWarningHasStoppedResumesWithItsWarnings(t *testing.T) {
	file, out := warningJob(t), newDir(t)
	code, summary, errs := focus(t, "run", file, "--out", out, "--json", "--set", "warnings.reward-constant=error")
	require.Equal(t, cmd.ExitRefused, code, errs)
	assert.Contains(t, errs, "warnings.reward-constant is error")
	assert.Contains(t, summary, `"stopped": true`)

	// The resumed process does not look for constant rewards, so it has that warning only from the run.
	resumed := ran(t, file, "--out", out, "--resume")
	assert.Equal(t, []string{"not-trainable", "task-guess", "reward-constant"}, codesOf(resumed.Notices))
	assert.Equal(t, ran(t, file, "--out", newDir(t)).Verified.Samples, resumed.Verified.Samples)
}

func TestTheWarningsOfAnEarlierReleaseAreListed(t *testing.T) {
	file, out := warningJob(t), newDir(t)
	ran(t, file, "--out", out)
	require.NoError(t, os.Remove(filepath.Join(out, "warnings.json")))
	stored := ran(t, file, "--out", out, "--resume")
	assert.Equal(t, []string{"", ""}, codesOf(stored.Notices))
	assert.Contains(t, stored.Warnings[0], "not from a model")
}

func TestStoredWarningsHaveNoSecret(t *testing.T) {
	const key = "sk-0123456789abcdefghij"
	t.Setenv("MY_API_KEY", key)
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "What is my key?", "answer": "4"}`)
	replies := textFile(t, "replies.yaml", `[{turns: [["`+key+`"]]}]`)
	out := newDir(t)
	ran(t, warningJob(t), "--out", out, "--set", "tasks="+tasks, "--set", "policy.path="+replies)
	stored, err := os.ReadFile(filepath.Join(out, "warnings.json"))
	require.NoError(t, err)
	assert.Contains(t, string(stored), "it got the text")
	assert.NotContains(t, string(stored), key)
}

func TestAnEvaluationObeysTheKeyWarnings(t *testing.T) {
	code, out, errs := focus(t, "eval", warningJob(t), "--json", "--quiet", "--set", "warnings={eval-tasks: ignore, reward-constant: show, task-guess: ignore}")
	require.Equal(t, cmd.ExitDone, code, errs)
	var report evaluate.Report
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	assert.Equal(t, []string{"reward-constant", "not-trainable"}, codesOf(report.Notices))
	assert.Equal(t, 2, strings.Count(errs, "warning: "), errs)

	code, _, errs = focus(t, "eval", warningJob(t), "--quiet", "--set", "warnings.eval-tasks=error")
	assert.Equal(t, cmd.ExitRefused, code)
	assert.Contains(t, errs, "warnings.eval-tasks is error")
}

func TestEachProgramOfAMixtureHasItsOwnWarnings(t *testing.T) {
	const keys = "tasks: tasks.jsonl, reward: {path: shop.py, name: zero}, player: {kind: program, "
	file := shopFile(t, "tasks: {count: 2}, mix: [{name: a, "+keys+"path: shop.py}}, {name: b, "+keys+"command: [python3, shop.py, agent]}}]")
	_, _, errs := focus(t, "run", file, "--out", newDir(t))
	assert.Equal(t, 2, strings.Count(errs, "[program-failed]"), errs)
}

func TestAnEvaluationGivesABrokenStepItsCode(t *testing.T) {
	file := shopFile(t, "tasks: two.jsonl, env: {path: game.py, on_error: skip}")
	const game = "class Game:\n  def reset(self, n): self.n = n\n  def step(self, reply): return '', 1 / self.n, True\n"
	require.NoError(t, os.WriteFile("game.py", []byte(game), 0o600))
	require.NoError(t, os.WriteFile("two.jsonl", []byte(`{"prompt": "Shop.", "n": 1}`+"\n"+`{"prompt": "Shop.", "n": 0}`), 0o600))
	_, _, errs := focus(t, "eval", file)
	assert.Contains(t, errs, "[env-broke]")
	assert.NotContains(t, errs, "[reward-broke]")
}
