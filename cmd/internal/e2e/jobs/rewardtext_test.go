package jobs

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
)

// byTask configures a reward that gives Value to the first Tasks tasks, and 7 to the others.
type byTask struct {
	Value float64 `yaml:"value"`
	Tasks int     `yaml:"tasks"`
	// Step is added from one rollout of a group to the next.
	Step float64 `yaml:"step"`
}

func (c byTask) score(_ context.Context, samples []reward.Sample) (all []reward.Score) {
	for i, s := range samples {
		value := c.Value + float64(i)*c.Step
		if s.Task.Index >= c.Tasks {
			value = 7
		}
		all = append(all, reward.Score{Value: &value})
	}
	return all
}

// playThinker runs a command on a job whose model reasons and then says 42. TASKS in keys is a file with so many tasks.
func playThinker(t *testing.T, command string, tasks int, keys string) (code int, printed string) {
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "says", "", func(none) (policy.Policy, error) { return scripted.New(scripted.Say("<think>Easy.</think>42")), nil })
	cmd.RegisterReward(r, "mine", "", func(c byTask) (reward.Reward, error) {
		return reward.Reward{Name: "mine", Score: c.score, Input: reward.Sample.Answer}, nil
	})
	var rows strings.Builder
	for i := range tasks {
		fmt.Fprintf(&rows, `{"id": "t%d", "prompt": "Six?", "answer": "42"}`+"\n", i)
	}
	keys = strings.ReplaceAll(keys, "TASKS", rowsFile(t, rows.String()))
	return runWith(t, r, command, jobFile(t, "{policy: says, search: {size: 2}, run: {concurrency: 1}, "+keys+"}"), "--out", newDir(t))
}

func TestTheKeyTextChoosesWhatARewardScores(t *testing.T) {
	for text, pattern := range map[string]string{
		"answer":           `^42$`,
		"reply":            `^<think>Easy.</think>42$`,
		"prompt_and_reply": `^<.im_start.>user\nSix.<.im_end.>\n<.im_start.>assistant\n<think>Easy.</think>42<.im_end.>$`,
	} {
		_, printed := playThinker(t, "run", 1, fmt.Sprintf("tasks: TASKS, reward: [{kind: regex, text: %s, pattern: '%s'}, exact]", text, pattern))
		assert.Regexp(t, `reward +mean 2\.000`, printed, text)
	}
	for keys, want := range map[string]string{
		"{kind: exact, text: all}":               `text: "all" is not answer, reply or prompt_and_reply`,
		"{kind: number, text: prompt_and_reply}": "would find answers in the prompt",
		"{kind: env, text: reply}":               "there is none to choose",
	} {
		code, printed := playThinker(t, "run", 1, "tasks: TASKS, reward: "+keys)
		assert.NotEqual(t, cmd.ExitDone, code, keys)
		assert.Contains(t, printed, want)
	}
}

func TestAKindKeepsItsOwnKeyTextAndAWrapperItsText(t *testing.T) {
	type own struct {
		Text string `yaml:"text"`
	}
	r := cmd.Builtin()
	cmd.RegisterReward(r, "own", "", func(c own) (reward.Reward, error) {
		assert.Equal(t, "hello", c.Text)
		return reward.Exact(reward.ExactConfig{})
	})
	live, _, err := openJob(t, r, "42", "reward: [{kind: own, text: hello}, number], tasks: "+rowsFile(t, `{"prompt": "Six?", "answer": "42"}`))
	require.NoError(t, err)
	assert.False(t, live.Sources[0].Rewards[0].NoText)
	assert.True(t, live.Sources[0].Rewards[1].NoText)
}

func TestARewardWithOneValueShowsItsTextOnce(t *testing.T) {
	slowtest.Mark(t)
	const mine = "tasks: TASKS, reward: {kind: mine, "
	for _, c := range []struct {
		name, command string
		tasks         int
		keys, want    string
	}{
		{"a small job", "run", 1, mine + "tasks: 1}", `reward mine gave 0 to each of the first 2 rollouts. In task "t0" it got the text "42". If it needs another text, set reward.text to`},
		{"an evaluation", "eval", 1, mine + "tasks: 1}", `it got the text "42"`},
		{"a chosen text", "run", 1, mine + "tasks: 1, text: reply}", `"<think>Easy.</think>42". If it needs another text, set reward.text (now reply)`},
		{"only the first groups count", "run", 10, mine + "tasks: 8, value: 1}", "gave 1 to each of the first 16 rollouts"},
		{"the last of them differs", "run", 10, mine + "tasks: 7}", ""},
		{"rollouts differ", "run", 1, mine + "tasks: 1, step: 1}", ""},
		{"a small job that is solved", "run", 2, mine + "tasks: 2, value: 1}", ""},
		{"right answers", "run", 8, "tasks: TASKS, reward: exact", ""},
		{"a mixture", "run", 2, "mix: [{name: a, " + mine + "step: 1, tasks: 2}}, {name: b, " + mine + "tasks: 2}}]", "reward mine of b gave 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, printed := playThinker(t, c.command, c.tasks, c.keys)
			require.Equal(t, cmd.ExitDone, code, printed)
			assert.Contains(t, printed, c.want)
			shown := regexp.MustCompile(`(?m)^warning: .*it got the text`).FindAllString(printed, -1)
			assert.Len(t, shown, min(1, len(c.want)), printed)
		})
	}
}
