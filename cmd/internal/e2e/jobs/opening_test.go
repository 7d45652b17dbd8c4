package jobs

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
)

// readerKeys returns the keys of a model that makes a move only if its prompt has a text.
func readerKeys(t *testing.T, text, move string) string {
	replies := textFile(t, "replies.yaml", fmt.Sprintf("[{prompt: %q, turns: [[%q]]}, {prompt: '', turns: [[unknown]]}]", text, move))
	return "search: {size: 1}, agent: {max_steps: 1}, policy: {kind: scripted, path: " + replies + "}"
}

func TestTheModelReadsTheSystemMessageAndTheFirstObservation(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	path := textFile(t, "env.py", "class Env:\n    def reset(self): return 'Green.'\n    def step(self, reply): return '', float(reply == 'seen'), True\n")
	for text, row := range map[string]string{
		"Green.": `{"prompt": [{"role": "system", "content": "Own."}]}`,
		"Rules.": `{"prompt": []}`,
	} {
		keys := fmt.Sprintf("{tasks: {path: %s, system: Rules.}, env: %s, python: {workers: 1}, %s}", rowsFile(t, row), path, readerKeys(t, text, "seen"))
		now := ran(t, jobFile(t, keys), "--out", newDir(t))
		assert.Equal(t, 1.0, now.Reward, row)
	}
}

func TestWorldsOfTextArenaGetThePrompt(t *testing.T) {
	for _, text := range []string{"Rules.", "Play.\n\nYou are"} {
		keys := fmt.Sprintf("{tasks: {path: %s, system: Rules.}, python: {workers: 1, limit: 10m, interpreter: %s}, %s, %s}",
			rowsFile(t, `{"prompt": "Play."}`), packagePython(t), readerKeys(t, text, "[A C]"),
			"env: {kind: python, path: textarena, name: TowerOfHanoi-v0, args: {num_disks: 1}}")
		now := ran(t, jobFile(t, keys), "--out", newDir(t))
		assert.Equal(t, 1.0, now.Reward, text)
	}
}

func TestWorldsOfGymnasiumGetTheirColumns(t *testing.T) {
	path, err := filepath.Abs("testdata/gym_columns.py")
	require.NoError(t, err)
	jobOf := func(name, row string) string {
		return packageJob(t, fmt.Sprintf("tasks: %s, env: {path: %s, name: %s}", rowsFile(t, row), path, name), "a")
	}
	const row = `{"prompt": "Play.", "seed": 4294967301, "level": 7, "options": {"level": 3}}`
	// The seed is 2**32 + 5. This is what PassesOn gives in Python after random.seed(2**32 + 5) and reset(seed=5).
	const drawn = 1.962275310933278
	for name, want := range map[string]float64{"Game": 3, "Reads": 7, "PassesOn": drawn, "Wraps": drawn} {
		now := ran(t, jobOf(name, row), "--out", newDir(t))
		assert.InDelta(t, want, now.Reward, 1e-6, name)
		if want == drawn {
			assert.Contains(t, textsOfCode(now, notice.EnvConvention), "does not get the columns level,")
		}
	}
	assert.Equal(t, 7.0, ran(t, jobOf("Needs", row), "--out", newDir(t)).Reward)
	assert.Equal(t, 1.0, ran(t, jobOf("Game", `{"prompt": "Which?", "options": ["a", "b"]}`), "--out", newDir(t)).Reward)
}
