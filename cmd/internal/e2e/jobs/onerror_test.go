package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// guessJob plays two tasks twice, with further keys. The reply is "7" in one, and "seven" in the other.
func guessJob(t *testing.T, keys string) string {
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "Walk."}`+"\n"+`{"prompt": "Run."}`)
	replies := textFile(t, "replies.yaml", "[{prompt: Walk, turns: [['7']]}, {turns: [[seven]]}]")
	return jobFile(t, fmt.Sprintf("{tasks: %s, python: {workers: 1}, search: {kind: group, size: 2}, policy: {kind: scripted, path: %s}, %s}", tasks, replies, keys))
}

func rewardsOfRun(t *testing.T, dir string) (all []*float64) {
	for _, row := range lastRows(t, dir) {
		all = append(all, row.RolloutReward())
	}
	return all
}

func TestBrokenCodeStopsTheJobUntilItHasOnError(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	const game = "class Game:\n    def reset(self, **row): pass\n"
	for _, c := range []struct{ name, keys, code, key string }{
		{"a reward raises", "reward: %s", "def score(response): return int(response)", "reward.on_error"},
		{"a reward returns a text", "reward: [%s]", "def score(response): return 7 if response == '7' else '9000'", "reward[0].on_error"},
		{"step raises", "env: %s", game + "    def step(self, reply): return '', int(reply), True", "env.on_error"},
		{"step returns a text", "env: %s", game + "    def step(self, reply): return '', 7 if reply == '7' else '9000', True", "env.on_error"},
	} {
		for value, want := range map[string]*float64{"zero": new(0.0), "skip": nil} {
			t.Run(c.name+"/"+value, func(t *testing.T) {
				file := guessJob(t, fmt.Sprintf(c.keys, textFile(t, "user.py", c.code)))
				out := newDir(t)
				for range 2 { // a resume alone stops again
					code, _, errs := focus(t, "run", file, "--quiet", "--out", out, "--resume")
					require.Equal(t, cmd.ExitNoScore, code, errs)
					assert.Contains(t, errs, `The reply was "seven"`)
					assert.Contains(t, errs, c.key)
				}
				for range 2 { // the second time, the run is complete
					code, _, errs := focus(t, "run", file, "--quiet", "--out", out, "--resume", "--set", c.key+"="+value)
					require.Equal(t, cmd.ExitDone, code, errs)
				}
				assert.ElementsMatch(t, []*float64{new(7.0), new(7.0), want, want}, rewardsOfRun(t, out))
			})
		}
	}
}

func TestAReplayShowsARolloutWhoseCodeBreaks(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	for section, source := range map[string]string{
		"reward": "def score(response): return int(response)",
		"env":    "class Game:\n    def reset(self, **row): pass\n    def step(self, reply): return '', int(reply), True",
	} {
		t.Run(section, func(t *testing.T) {
			file := guessJob(t, section+": "+textFile(t, "user.py", source))
			out := newDir(t)
			code, _, errs := focus(t, "run", file, "--quiet", "--out", out)
			require.Equal(t, cmd.ExitNoScore, code, errs)
			ran(t, file, "--out", out, "--resume", "--set", section+".on_error=skip")
			rows := lastRows(t, out)
			broken := slices.IndexFunc(rewardsOfRun(t, out), func(reward *float64) bool { return reward == nil })
			code, shown, errs := focus(t, "replay", out, string(rows[broken].RolloutID))
			require.Equal(t, cmd.ExitDone, code, errs)
			assert.Contains(t, shown, "seven")
		})
	}
}

func TestTheStopPrintsACommandForMendedCode(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	score := textFile(t, "score.py", "def score(response): return int(response)")
	out := filepath.Join(t.TempDir(), "run")
	code, _, errs := focus(t, "run", guessJob(t, "reward: "+score), "--quiet", "--out", out)
	require.Equal(t, cmd.ExitNoScore, code, errs)
	require.NoError(t, os.WriteFile(score, []byte("def score(response): return len(response)"), 0o600))
	_, command, _ := strings.Cut(errs, "replies again: ")
	code, _, errs = focus(t, strings.Fields(command)[1:]...)
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.ElementsMatch(t, []*float64{new(1.0), new(1.0), new(5.0), new(5.0)}, rewardsOfRun(t, out+"-2"))
}

func TestAnEvaluationStopsForBrokenCode(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	code, out, errs := focus(t, "eval", walkJob(t, "stumble"), "--quiet", "--rollouts", "2")
	require.Equal(t, cmd.ExitNoScore, code, errs)
	assert.Contains(t, errs, "--set env.on_error=zero")
	assert.Empty(t, out)
}

func TestACompleteRunKeepsItsOnError(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	file := walkJob(t, "trip")
	out := newDir(t)
	ran(t, file, "--out", out, "--set", "env.on_error=skip")
	code, _, errs := focus(t, "run", file, "--out", out, "--resume", "--set", "env.on_error=zero")
	assert.Equal(t, cmd.ExitRefused, code, errs)
	assert.Contains(t, errs, "--reuse")
}

func TestNoneInALaterEpochStopsTheJobAndItsResume(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	// The reward gives numbers to the first group of each task, and None from then on.
	score := textFile(t, "score.py", fmt.Sprintf(`import os
def score(completions, prompts, **kwargs):
    seen = os.path.join(%q, str(len(str(prompts[0]))))
    if os.path.exists(seen):
        return [None, None]
    open(seen, "w").close()
    return [0, 1]
`, t.TempDir()))
	args := []string{"run", guessJob(t, "run: {concurrency: 1}, reward: "+score), "--quiet", "--out", newDir(t), "--resume", "--set", "tasks.epochs=2"}
	for range 2 {
		code, _, errs := focus(t, args...)
		require.Equal(t, cmd.ExitNoScore, code, errs)
		assert.Contains(t, errs, "gave None")
	}
	code, _, errs := focus(t, append(args, "--set", "reward.on_error=skip")...)
	assert.Equal(t, cmd.ExitDone, code, errs)
}
