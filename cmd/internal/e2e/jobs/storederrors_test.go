package jobs

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// The job's own summary is the oracle. Each bug is in one of two tasks.
func TestAStoredRunShowsTheErrorsThatItsJobHasCounted(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	env := "env=" + textFile(t, "door.py", `class Door:
    def reset(self, prompt): assert prompt == "Walk.", "locked"
    def step(self, reply: str): return "on", 0.0, True`)
	reward := "reward={on_error: skip, path: " + textFile(t, "score.py", `def score(prompt, response): return 1 if "Walk" in str(prompt) else typo`) + "}"
	manager := textFile(t, "notes.py", `def compact(c): return None if "Walk" in str(c.seed) else typo`)
	for name, c := range map[string]struct{ last, set, message string }{
		"step":                     {"trip", "env.on_error=skip", "NameError"},
		"step scored 0":            {"trip", "env.on_error=zero", "NameError"},
		"get_reward after a limit": {"stumble", "env.on_error=skip", "NameError"},
		"reset":                    {"stop", env, "locked"},
		"a reward":                 {"stop", reward, "NameError"},
		"a manager":                {"stop", fmt.Sprintf("context={path: %s, trigger: {kind: turns, every: 1}}", manager), "NameError"},
	} {
		t.Run(name, func(t *testing.T) {
			out := newDir(t)
			printed := ran(t, walkJob(t, c.last), "--out", out, "--set", c.set, "--set", "warnings.method-broke=show")
			require.Len(t, printed.Failures, 1)
			stored := storedSummary(t, out)
			assert.Equal(t, printed.Failures, stored.Failures)
			assert.EqualValues(t, printed.Retries, stored.Retries)
			for cause := range printed.Failures {
				assert.Regexp(t, "failed by "+cause+", as in .*"+c.message, allPrinted(t, "inspect", out))
			}
			broken := rolloutsWithErrors(t, out)
			require.Len(t, broken, 2)
			if id := broken[0].ID; id != "" {
				assert.Regexp(t, "(?s)\n  error.*"+c.message, allPrinted(t, "inspect", out, string(id)))
			}
		})
	}
}

func TestAStoredRunShowsTheErrorsOfTools(t *testing.T) {
	file := toolJob(t, "class Post:\n    def reset(self, **row): pass\n    def price(self):\n        'Gives the price.'\n        raise NameError('typo')\n", `{"name": "price", "arguments": {}}`)
	out := newDir(t)
	printed := ran(t, file, "--out", out, "--set", "reward="+textFile(t, "score.py", "def score(response): return 1"))
	require.Equal(t, map[string]int{"tool_raised": 1}, printed.Visible)
	assert.Equal(t, printed.Visible, storedSummary(t, out).Mistakes)
	assert.Contains(t, allPrinted(t, "inspect", out), "mistakes   tool_raised 1")
}

func storedSummary(t *testing.T, dir string) (sum dataset.Summary) {
	code, out, errs := focus(t, "inspect", dir, "--json")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.NoError(t, json.Unmarshal([]byte(out), &sum))
	return sum
}

func rolloutsWithErrors(t *testing.T, dir string) []dataset.RolloutLine {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	q, err := dataset.ParseQuery("is:error")
	require.NoError(t, err)
	sum, err := run.Summary(q, 0)
	require.NoError(t, err)
	return sum.First
}
