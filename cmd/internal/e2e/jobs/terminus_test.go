package jobs

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/sandbox/sandboxtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestTerminus(t *testing.T) {
	python := os.Getenv("FOCUS_TERMINUS_PYTHON")
	if python == "" {
		t.Skip("FOCUS_TERMINUS_PYTHON is not set")
	}
	sandboxtest.Need(t)
	var sampled atomic.Int64
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "scripted", "", func(none) (policy.Policy, error) {
		return scripted.NewWindow(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			sampled.Add(1)
			reply := `{"analysis": "a", "plan": "p", "commands": [], "task_complete": true}`
			if !strings.Contains(c.Text(), "git commit") {
				reply = `{"analysis": "a", "plan": "p", "commands": [{"keystrokes": "echo 2 >f; git commit -qam fix\n", "duration": 2}]}`
			}
			return append(scripted.Encode(reply), scripted.IMEnd), nil
		}, 30000), nil
	})
	cmd.RegisterReward(r, "names", "", func(none) (reward.Reward, error) { return naming(func() int { return 1 }), nil })
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	var rows []byte
	for _, want := range []string{"2", "3"} {
		rows = fmt.Appendf(rows, `{"id": %q, "prompt": "Change f.", "setup": %q, "test": "git show HEAD:f | grep %[1]s"}`+"\n", want, gitSetUp)
	}
	require.NoError(t, os.WriteFile(tasks, rows, 0o600))
	text := fmt.Sprintf("tasks: %s\nenv: terminal\nplayer: {kind: program, agent: terminus-2}\npython: {interpreter: %q}\npolicy: {kind: scripted}\n"+
		"reward: names\nsearch: {kind: rewind, size: 1, branches: 2, solved_above: 1}\n", tasks, python)
	var out bytes.Buffer
	dir := newDir(t)
	require.Equal(t, cmd.ExitDone, cmd.Run(t.Context(), r, []string{"run", "--quiet", "--out", dir, jobFile(t, text)}, &out, &out), &out)
	require.Contains(t, out.String(), "4 reproduced their parent")

	run, err := dataset.Read(dir)
	require.NoError(t, err)
	rewards := map[rollout.TaskID][]float64{}
	var trained int64
	for row, err := range run.Samples() {
		require.NoError(t, err)
		require.Equal(t, rollout.StopAnswered, row.StopReason, &out)
		rewards[row.TaskID] = append(rewards[row.TaskID], float64(*row.Reward))
		for _, turn := range row.Info.Turns {
			trained += int64(row.LossMask[turn.At])
		}
	}
	require.Equal(t, map[rollout.TaskID][]float64{"2": {1, 1, 1}, "3": {0, 0, 0}}, rewards, "one row for each rollout")
	require.Equal(t, sampled.Load(), trained)
}
