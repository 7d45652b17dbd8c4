package jobs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/fault/notice"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestTerminalExample(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	const file = repository + "/examples/terminal/job.yaml"
	dir := "sandbox.dir=" + t.TempDir()
	require.EqualValues(t, 18, ran(t, file, "--out", newDir(t), "--set", dir, "--set", "policy=tinylm", "--set", "agent={max_steps: 4, max_tokens: 4}", "--set", "context=summarize").Scored)
	code, _, errs := focus(t, "tasks", file, "--check", "--set", dir)
	require.Zero(t, code, errs)
}

// The run is stopped among its branches. Each command prints the last number of the file, and adds a new one.
func TestTerminalTreeGoesOn(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	for _, lost := range []bool{false, true} {
		boxes, out := t.TempDir(), newDir(t)
		tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
		require.NoError(t, os.WriteFile(tasks, []byte(`{"prompt": "Go.", "setup": "echo 0 > n", "test": "test -f n && test ! -f wrong && test $(wc -l < n) = 5"}`), 0o600))
		var asked atomic.Int64
		var warned string
		play := func(stopAt int64) (job.Summary, error) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			r := cmd.Builtin()
			cmd.RegisterPolicy(r, "scripted", "a script", func(none) (policy.Policy, error) {
				return scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
					if asked.Add(1) == stopAt {
						cancel()
						return nil, context.Canceled
					}
					seen := "0"
					if at := strings.LastIndex(c.Text(), "\n@"); at >= 0 {
						seen = regexp.MustCompile(`\d+`).FindString(c.Text()[at:])
					}
					reply := "```bash\n[ $(tail -1 n) = " + seen + " ] || touch wrong; echo $RANDOM$RANDOM >> n; echo \"@$(tail -1 n)\"\n```"
					return append(scripted.Encode(reply), scripted.IMEnd), nil
				}), nil
			})
			text := fmt.Sprintf("{tasks: %s, env: terminal, policy: scripted, sandbox: {dir: %s}, agent: {max_steps: 4}, run: {concurrency: 1}, search: {kind: tree-grpo, trees: 1, nodes: 6, keep: 0}}", tasks, boxes)
			plan, err := job.Parse(r, "job", []byte(text), nil)
			require.NoError(t, err)
			plan.Warnings.Listen(func(w notice.Warning) { warned += w.Text })
			return plan.Run(ctx, job.Options{Out: out, Resume: true})
		}
		first, _ := play(8)
		require.True(t, first.Stopped)
		if lost {
			require.NoError(t, os.RemoveAll(filepath.Join(boxes, "kept")))
		}
		sum, err := play(0)
		require.NoError(t, err)
		require.EqualValues(t, 7, sum.Finished)
		require.EqualValues(t, 7, sum.Solved, "each rollout has the files that it has seen")
		require.Equal(t, lost, strings.Contains(warned, "logged commands run again"))
		left, err := os.ReadDir(filepath.Join(boxes, "kept"))
		require.NoError(t, err)
		require.Empty(t, left)

		run, err := dataset.Read(out)
		require.NoError(t, err)
		for row, err := range run.Samples() {
			require.NoError(t, err)
			require.Equal(t, &rollout.Files{Written: []string{"/app/n"}}, row.Info.Turns[0].Files)
			require.Equal(t, 0, row.Info.Volatile.Diffs[0].Turn)
			require.Contains(t, row.Info.Volatile.Diffs[0].Patch, "+++ b/app/n\n", "also a turn from the log has its diff")
		}
	}
}

func TestTasksWhoseReferenceFailsAreLeftOut(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	dir := t.TempDir()
	for i, reference := range []string{"echo a", "echo b", "echo c", "touch done", "echo d", "echo e"} {
		for name, text := range map[string]string{
			"task.toml": "colour = 'red'", "instruction.md": "Go.", "solution/solve.sh": reference,
			"tests/test.sh": fmt.Sprintf("echo word%c; [ -e done ]; echo $((! $?)) >/logs/verifier/reward.txt", 'a'+i),
		} {
			file := filepath.Join(dir, fmt.Sprint("task", i), name)
			require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
			require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		}
	}
	job := []string{repository + "/examples/terminal/job.yaml", "--set", "tasks=" + dir, "--set", "sandbox.dir=" + t.TempDir(), "--set", "policy=tinylm", "--set", "agent={max_steps: 4, max_tokens: 4}"}

	code, out, errs := focus(t, append([]string{"tasks", "--check"}, job...)...)
	require.Equal(t, 2, code)
	require.Contains(t, out, "5  the reference solution gets 0\n")
	require.Equal(t, 1, strings.Count(errs, "colour"), errs)

	code, out, errs = focus(t, append([]string{"run", "--out", newDir(t), "--set", "run.give_up_after=2", "--set", "search={kind: group, size: 2}"}, job...)...)
	require.Zero(t, code, errs)
	require.Contains(t, out, "bad_task 10")
	require.Equal(t, 5, strings.Count(errs, "is left out: the reference solution gets 0"), errs)
}
