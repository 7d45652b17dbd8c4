package jobs

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/cmd"
	"focus/internal/fault/notice"
)

func TestNoRewardIsDroppedUnseen(t *testing.T) {
	t.Parallel()
	const game = "class Game:\n    def reset(self, **row): pass\n    def step(self, reply): return '', 2, True\n"
	form := textFile(t, "form.py", "def score(response): return 0.25")
	reader := textFile(t, "reader.py", "def score(completions, environments): return [e.get_reward() for e in environments]")
	post := toolJob(t, postOffice, wrapInBox)
	for name, c := range map[string]struct {
		job, reward  string
		want, unused float64
	}{
		"replaced":               {post, form, 0.25, 1},
		"added":                  {post, "[{kind: env, as: own}, " + form + "]", 1.25, 0},
		"without weight":         {post, "[{kind: env, weight: 0}, " + form + "]", 0.25, 0},
		"read from the object":   {post, reader, 1, 0},
		"a game":                 {toolJob(t, game), form, 0.25, 2},
		"a game without rewards": {toolJob(t, strings.Replace(game, "2", "0", 1)), form, 0.25, 0},
	} {
		args := []string{c.job, "--set", "reward=" + c.reward}
		if c.unused != 0 {
			code, out, errs := focus(t, slices.Concat([]string{"run"}, args, []string{"--out", newDir(t)})...)
			assert.Equal(t, cmd.ExitRefused, code, name)
			assert.Contains(t, out+errs, "`reward: [env, …]`", name)
			args = append(args, "--set", "warnings.env-reward-unused=show")
		}
		sum := ran(t, append(args, "--out", newDir(t))...)
		assert.Equal(t, c.want, sum.Reward, name)
		assert.Equal(t, c.unused, sum.UnusedEnvReward.Sum, name)
		assert.Equal(t, c.unused != 0, textsOfCode(sum, notice.EnvRewardUnused) != "", name)
	}
	const accepted = "warnings.env-reward-unused=show"
	assert.Contains(t, allPrinted(t, "run", post, "--set", "reward="+form, "--set", accepted, "--out", newDir(t)), "not counted: mean 1.000 of 1 rollout")
	assert.Contains(t, allPrinted(t, "tasks", post, "--check", "--set", "reward="+form, "--set", accepted), "`reward: [env, …]`")
}
