package jobs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// walk gives 0.5 for each move, and 2 at the end.
const walk = `class Walk:
    add_get_reward = True
    def reset(self, **row): self.last = ""
    def step(self, reply):
        self.last = reply
        if reply == "trip":
            typo
        return "go on", 0.5, reply == "stop"
    def get_reward(self):
        return typo if self.last == "stumble" else 2
`

// walkJob plays two tasks twice. The second move is "stop" in one, and last in the other.
func walkJob(t *testing.T, last string) string {
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "Walk."}`+"\n"+`{"prompt": "Run."}`)
	replies := textFile(t, "replies.yaml", "[{prompt: Walk, turns: [[on], [stop]]}, {turns: [[on], ["+last+"]]}]")
	return jobFile(t, fmt.Sprintf("{warnings: {env-reward-unused: ignore}, tasks: %s, env: {kind: python, path: %s}, python: {workers: 1}, search: {kind: group, size: 2}, agent: {max_steps: 2}, policy: {kind: scripted, path: %s}}",
		tasks, textFile(t, "walk.py", walk), replies))
}

// lastRows returns the last row of each rollout of a run.
func lastRows(t *testing.T, dir string) (rows []*dataset.Sample) {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for row, err := range run.Samples() {
		require.NoError(t, err)
		if row.IsLastRow {
			rows = append(rows, row)
		}
	}
	return rows
}

func TestAnErrorOfTheEnvironmentIsNeverScoredByAReward(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	withReward := "reward=" + textFile(t, "score.py", "def score(response): return 7")
	const zero, skip = "env.on_error=zero", "env.on_error=skip"
	for _, c := range []struct {
		name, last   string
		set          []string
		good, broken *float64
	}{
		{"step", "trip", []string{skip}, new(3.0), nil},
		{"step and a reward", "trip", []string{skip, withReward}, new(7.0), nil},
		{"step scored 0", "trip", []string{zero}, new(3.0), new(0.0)},
		{"step scored 0 and a reward", "trip", []string{zero, withReward}, new(7.0), new(0.0)},
		{"get_reward after a limit", "stumble", []string{skip, withReward}, new(7.0), nil},
		{"get_reward after a limit scored 0", "stumble", []string{zero, withReward}, new(7.0), new(0.0)},
	} {
		t.Run(c.name, func(t *testing.T) {
			out := newDir(t)
			args := []string{"run", walkJob(t, c.last), "--quiet", "--out", out}
			for _, set := range c.set {
				args = append(args, "--set", set)
			}
			code, _, errs := focus(t, args...)
			require.Equal(t, cmd.ExitDone, code, errs)
			assert.Equal(t, 1, strings.Count(errs, "Traceback"), errs)
			var rewards []*float64
			var details string
			for _, row := range lastRows(t, out) {
				rewards = append(rewards, row.RolloutReward())
				if v := row.Info.Volatile; v != nil {
					details += v.FailureDetail
				}
			}
			assert.ElementsMatch(t, []*float64{c.good, c.good, c.broken, c.broken}, rewards)
			assert.Contains(t, details, "Traceback")
		})
	}
}

func TestAnEvaluationShowsTheErrorOfStep(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	withReward := "reward=" + textFile(t, "score.py", "def score(response): return 7")
	for _, onError := range []string{"skip", "zero"} {
		code, out, errs := focus(t, "eval", walkJob(t, "trip"), "--quiet", "--rollouts", "2", "--set", withReward, "--set", "env.on_error="+onError)
		require.Equal(t, cmd.ExitDone, code, errs)
		assert.Contains(t, out+errs, "NameError", onError)
	}
}
