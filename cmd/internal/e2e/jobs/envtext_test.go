package jobs

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/testkit/slowtest"
)

func TestTheKeyTextChoosesWhatStepGets(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	path := textFile(t, "env.py", "class Env:\n    def reset(self, **row): pass\n    def step(self, reply): return '', len(reply), True\n")
	for keys, want := range map[string]string{
		"":                             `reward +mean 2\.0`,
		"text: reply":                  `reward +mean 22\.0`,
		"text: all":                    `text: "all" is not answer, reply or prompt_and_reply`,
		"text: reply, convention: trl": "env.text: Env has no `step` that gets the replies",
	} {
		_, printed := playThinker(t, "run", 1, fmt.Sprintf("tasks: TASKS, python: {workers: 1}, env: {path: %s, %s}", path, keys))
		assert.Regexp(t, want, printed, keys)
	}
}

func packagePython(t *testing.T) string {
	interpreter := os.Getenv("FOCUS_WORLDS_PYTHON")
	if interpreter == "" {
		t.Skip("FOCUS_WORLDS_PYTHON is not set to a Python with the packages of .ci/pins/worlds.txt")
	}
	return interpreter
}

// packageJob writes a job of single rollouts with one reply, whose Python has the real packages.
func packageJob(t *testing.T, keys, reply string) string {
	interpreter := packagePython(t)
	replies := textFile(t, "replies.yaml", fmt.Sprintf("[{turns: [[%q]]}]", reply))
	return jobFile(t, fmt.Sprintf("{%s, python: {workers: 1, limit: 10m, interpreter: %s}, search: {size: 1}, agent: {max_steps: 1}, policy: {kind: scripted, path: %s}}", keys, interpreter, replies))
}

func TestWorldsGetTheTextOfTheirOwnLoops(t *testing.T) {
	rows := rowsFile(t, `{"prompt": "2+2?", "reward_spec": {"ground_truth": "4"}}`)
	for _, c := range []struct {
		keys, reply string
		want        float64
	}{
		{"tasks: " + rows + ", env: {kind: python, path: skyrl_gym, name: gsm8k}", "<think>#### 4</think>So.", 1},
		{"tasks: {count: 1}, env: {kind: python, path: textarena, name: TowerOfHanoi-v0, args: {num_disks: 1}}", "A C", 1},
		{"tasks: {count: 1}, env: {kind: python, path: reasoning_gym, name: count_bits, args: {min_n: 7, max_n: 7}}", "3", 0},
	} {
		now := ran(t, packageJob(t, c.keys, c.reply), "--out", newDir(t))
		assert.Equal(t, c.want, now.Reward, c.keys)
	}
}

const endlessTaskset = `import itertools
import verifiers.v1 as vf

class Number(vf.Task[vf.TaskData, vf.State, vf.TaskConfig]):
    @vf.reward
    async def index(self, trace: vf.Trace) -> float:
        return float(self.data.prompt)

class Numbers(vf.Taskset[Number, vf.TasksetConfig]):
    INFINITE = True

    def load(self):
        return (Number(vf.TaskData(prompt=str(n))) for n in itertools.count())
`

func TestWorldsWithoutEndHaveEnoughTasks(t *testing.T) {
	for env, want := range map[string]float64{
		textFile(t, "endless.py", endlessTaskset):                                           1200,
		"{kind: python, path: reasoning_gym, name: count_bits, args: {min_n: 7, max_n: 7}}": 1,
	} {
		sum := ran(t, packageJob(t, "tasks: {offset: 1200, count: 1}, env: "+env, "<answer>3</answer>"), "--out", newDir(t))
		assert.Equal(t, want, sum.Reward, env)
	}
}
