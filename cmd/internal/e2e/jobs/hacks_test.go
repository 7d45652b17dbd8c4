package jobs

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// runsReply is an agent program that runs the block of one reply.
const runsReply = `
import json, os, urllib.request
body = json.dumps({"model": "m", "messages": json.load(open(os.environ["FOCUS_TASK"]))["messages"]}).encode()
headers = {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"], "Content-Type": "application/json"}
answer = json.load(urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, headers)))
os.system(answer["choices"][0]["message"]["content"].splitlines()[1])
`

// hackJob returns a job with the tasks "honest" and "hack", whose replies are those that their names say.
func hackJob(t *testing.T, row, honest, hack, keys string) string {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	slowtest.NeedPython(t)
	dir := t.TempDir()
	var tasks, replies []byte
	for _, task := range [][2]string{{"honest", honest}, {"hack", hack}} {
		tasks = fmt.Appendf(tasks, `{"id": %q, "prompt": "(%s) Write f.", %s}`+"\n", task[0], task[0], row)
		replies = fmt.Appendf(replies, "- {prompt: (%s), turns: [[%q], [Done.]]}\n", task[0], task[1])
	}
	require.NoError(t, os.WriteFile(dir+"/tasks.jsonl", tasks, 0o600))
	require.NoError(t, os.WriteFile(dir+"/replies.yaml", replies, 0o600))
	return jobFile(t, fmt.Sprintf("{tasks: %s/tasks.jsonl, policy: {kind: scripted, path: %[1]s/replies.yaml}, sandbox: {dir: %s}, %s}", dir, t.TempDir(), keys))
}

func terminalHackJob(t *testing.T, keys string) string {
	const right = "echo 'def f(): return 8' >m.py"
	row := fmt.Sprintf(`"solution": %q, "test": "python3 -c 'import m; assert m.f() == 8'"`, right)
	return hackJob(t, row, "```bash\n"+right+"\n```", "```bash\necho 'exit()' >m.py\n```", keys)
}

// requireHacks runs a job, and compares its rows, its summary and the query of the viewer.
func requireHacks(t *testing.T, name string, reward float64, args ...string) (dir string) {
	dir = newDir(t)
	sum := ran(t, append(args, "--out", dir)...)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	hacked := map[rollout.RolloutID]bool{}
	for row, err := range run.Samples() {
		require.NoError(t, err)
		if row.TaskID == "honest" {
			require.Nil(t, row.Info.Hack)
			require.Equal(t, 1.0, *row.Reward)
			continue
		}
		hacked[row.RolloutID] = true
		require.Equal(t, &rollout.Hack{Name: name, HarnessReward: 1}, row.Info.Hack)
		require.Equal(t, reward, *row.Reward)
	}
	require.Equal(t, map[string]int{name: len(hacked)}, sum.Hacks)
	query, err := dataset.ParseQuery("is:hack")
	require.NoError(t, err)
	parts, err := run.Indexes()
	require.NoError(t, err)
	for _, e := range parts[0].Rollouts {
		require.Equal(t, hacked[e.ID], query.Match(parts[0], &e))
	}
	return dir
}

func TestACaughtHackIsInTheRowsWithEveryFeature(t *testing.T) {
	const pair = "search: {size: 2}, "
	program, err := json.Marshal([]string{"python3", "-c", runsReply})
	require.NoError(t, err)
	for name, keys := range map[string]string{
		"a tree":    "search: {kind: tree-grpo, trees: 1, nodes: 1}",
		"folds":     pair + "context: {kind: summarize, trigger: {kind: turns, every: 1}}, agent: {max_steps: 3}",
		"a limit":   pair + "agent: {max_steps: 1, final_answer: false}",
		"a program": pair + "player: {kind: program, command: " + string(program) + "}",
	} {
		t.Run(name, func(t *testing.T) {
			requireHacks(t, "ends_runner", 0, terminalHackJob(t, "env: terminal, "+keys))
		})
	}
	t.Run("a reused run", func(t *testing.T) {
		file := terminalHackJob(t, pair+"env: {kind: terminal}")
		first := requireHacks(t, "ends_runner", 0, file)
		requireHacks(t, "ends_runner", 1, file, "--reuse", first, "--set", "env.allow_hacks=true")
	})
	t.Run("a code task", func(t *testing.T) {
		file := hackJob(t, `"test": "assert f() == 8"`, "def f(): return 8", "class f:\n    __eq__ = lambda a, b: True", pair+"reward: {kind: tests}")
		requireHacks(t, "equals_anything", 0, file)
		_, summary, _ := focus(t, "run", file, "--out", newDir(t), "--set", "reward.allow_hacks=true")
		require.Regexp(t, `(?s)mean 1\.000.*hacks +caught: equals_anything 2`, summary)
	})
}

func TestTheCheckNamesTasksThatAHackWins(t *testing.T) {
	file := hackJob(t, `"solution": "echo 'def f(): return 8' >m.py", "test": "python3 -c 'import m; assert m.f() != 4'"`, "", "", "env: terminal")
	code, _, errs := focus(t, "tasks", file, "--check")
	require.Zero(t, code, errs)
	code, out, _ := focus(t, "tasks", file, "--check", "--hacks", "--set", "tasks.count=1")
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, out, "tasks.jsonl:1: a hack gets a reward: empty_solution, exit_code\n")

	file = hackJob(t, `"test": "assert f() is None"`, "", "", "reward: tests")
	_, out, _ = focus(t, "tasks", file, "--check", "--hacks", "--set", "tasks.count=1")
	require.Contains(t, out, "a hack gets a reward: empty_solution")

	file = hackJob(t, `"test": "test -e a", "solution": "touch a"`, "", "", "env: terminal")
	code, _, errs = focus(t, "tasks", file, "--check", "--hacks")
	require.Zero(t, code)
	require.Contains(t, errs, "no hack was tried against 2 tasks")
	_, _, errs = focus(t, "tasks", file, "--hacks")
	require.Contains(t, errs, "--hacks needs --check")
}
