package jobs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/batch/tally"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
)

const reportingWalk = `
import time

class Walk:
    def reset(self, **row):
        self.moves = 0

    def look(self):
        """With a tool, the class can have get_reward."""

    def step(self, move):
        self.moves += 1
        info = {"moves": self.moves, "clock": time.time(), "nan": float("nan"), "self": self, "text": "7", "at": {"end": self.moves == 4}}
        return "You walk on and on. " * 20, 0, self.moves == 4, info

    def get_reward(self):
        return {"score": 0, "tired": 0.5, "mistake_turn": 0}
`

func TestMetricsDependOnlyOnTheEpisode(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	for _, c := range []struct {
		name, keys string
		moves, end float64
	}{
		{"a group", "search: {size: 2}", 4, 1},
		{"a tree", "search: {kind: tree-grpo, trees: 1, nodes: 2}", 4, 1},
		{"folds", "search: {size: 2}, context: {kind: summarize, trigger: {kind: prompt_tokens, max: 1000}}", 4, 1},
		{"a limit", "search: {size: 2}, agent: {max_steps: 2}", 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWalker(t, "env: walk.py, parser: hermes, reward: score.py, python: {workers: 1}, "+c.keys)
			w.write("walk.py", reportingWalk)
			w.write("score.py", "def score(completions, log_metric, **more):\n    log_metric('logged', 3)\n    return [{'score': 0.1, 'acc': True} for _ in completions]\n")
			dir := newDir(t)
			first, err := w.run(t.Context(), dir)
			require.NoError(t, err)
			require.Equal(t, c.name == "folds", first.Verified.Kinds["fold"] > 0)
			second, err := w.run(t.Context(), newDir(t))
			require.NoError(t, err)
			require.Equal(t, first.Verified.Digest, second.Verified.Digest, "the clock is no part of the digest")

			plan, err := job.Load(w.registry(), w.file, nil)
			require.NoError(t, err)
			again := newDir(t)
			require.NoError(t, plan.Reuse(dir, again))
			reused, err := plan.Run(t.Context(), job.Options{Out: again})
			require.NoError(t, err)

			for _, sum := range []job.Summary{first, reused} {
				delete(sum.Metrics, "env/clock")
				got := map[string]float64{}
				for _, m := range sum.Means() {
					require.Equal(t, sum.Finished, m.Rollouts, m.Name)
					got[m.Name] = m.Value
				}
				require.Equal(t, map[string]float64{
					"rewards/score/acc": 1, "rewards/score/logged": 3, "env/tired": 0.5,
					"env/moves": c.moves, "env_mean/moves": (c.moves + 1) / 2, "env_sum/moves": c.moves * (c.moves + 1) / 2,
					"env/at.end": c.end, "env_mean/at.end": c.end / c.moves, "env_sum/at.end": c.end,
				}, got)
			}
		})
	}
}

func TestSegmentsOfAReplyAreOneStepOfAMetric(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	w := newWalker(t, "env: {kind: python, path: walk.py, convention: gymnasium}, python: {workers: 1}, context: {kind: segments, tokens: 1}, agent: {max_steps: 8}, search: {size: 2}")
	w.write("walk.py", reportingWalk)
	w.reply = func(c scripted.Call, move string) string {
		if strings.HasSuffix(c.Text(), "\n") {
			return move
		}
		return "" // the second segment has only the end token
	}
	sum, err := w.run(t.Context(), newDir(t))
	require.NoError(t, err)
	require.Equal(t, 12*8, sum.TaskTurns)
	require.Contains(t, sum.Means(), tally.Mean{Name: "env_mean/moves", Value: 2.5, Rollouts: 12})
	require.Contains(t, sum.Means(), tally.Mean{Name: "env_sum/moves", Value: 10, Rollouts: 12})
}

// Each rollout has the reward 0.1, for a reply of the right form.
func TestEveryCommandHasTheSameSuccess(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct{ key, above, ofAll, ofGroup, tasks string }{
		{"", "0.5", "0", "0", "0"},
		{", solved_above: 0.05", "0.05", "12", "2", "6"},
	} {
		w := newWalker(t, "reward: {kind: regex, pattern: '[RW]', weight: 0.1}, search: {size: 2"+c.key+"}")
		dir := newDir(t)
		above := "above " + c.above
		require.Contains(t, w.focus("run", w.file, "--out", dir), above+" in "+c.ofAll+" of 12 rollouts")
		require.Contains(t, w.focus("inspect", dir), above+": "+c.ofAll+" of 12 scored")
		require.Contains(t, w.focus("inspect", dir, "--tasks"), above+";")
		require.Contains(t, w.focus("tail", dir), above+" in "+c.ofGroup+",")
		require.Regexp(t, "(?s)"+above+`\..*solved `+c.tasks+" of 6 tasks", w.focus("eval", w.file))
		require.Contains(t, w.focus("eval", w.file, "--above", "0"), "solved 6 of 6 tasks")
		require.Regexp(t, `"positive": ?12`, w.focus("inspect", dir, "--json"), "a released field keeps its meaning")
	}
}
