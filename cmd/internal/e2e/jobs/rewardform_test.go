package jobs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

const rewardsOfForms = `
def wants_text(completions): return [str(c).endswith("42") for c in completions]
def wants_messages(completion): return "assistant" in repr(completion)
def declared(completion: str): return "assistant" in repr(completion)
def raises(completion): return 0 * len("" + completion)
def compares(completions): return [len(completions) for _ in completions]
def misreads(completions): return ["42" in c for c in completions]
`

func TestAConstantRewardTriesTheOtherForm(t *testing.T) {
	slowtest.Mark(t)
	path := textFile(t, "forms.py", rewardsOfForms)
	var rewards []string
	for name := range strings.FieldsSeq("wants_text wants_messages declared raises compares") {
		rewards = append(rewards, "{path: "+path+", name: "+name+"}")
	}
	tasks := rowsFile(t, `{"prompt": [{"role": "user", "content": "Six?"}]}`)
	code, printed := playThinker(t, "run", 1, "warnings: {reward-form: show}, python: {workers: 1}, tasks: "+tasks+", reward: ["+strings.Join(rewards, ", ")+"]")
	require.Equal(t, cmd.ExitDone, code, printed)
	for _, want := range []string{
		`wants_text gave 0 .* gets messages, and so gives 0, 0 .* With a text it gives them 1, 1\. .*completions: list\[str]`,
		`wants_messages gave 0 .* gets a text, and so gives 0, 0 .* With messages it gives them 1, 1\. .*completion: list\[dict]`,
		`declared gave 0 .* it got the text`,
		`raises gave 0 .* it got the text`,
		`compares gave 2 .* it got the text`,
		`declared\(completion\); it gets the last reply as a text, without its reasoning`,
		`reward +mean 2\.000`,
	} {
		assert.Regexp(t, want, printed)
	}
	for _, name := range []string{"wants_text", "misreads"} {
		code, printed = playThinker(t, "run", 1, "python: {workers: 1}, tasks: "+tasks+", reward: {path: "+path+", name: "+name+"}")
		assert.NotEqual(t, cmd.ExitDone, code, printed)
		assert.Contains(t, printed, "`completions: list[str]`")
	}
}

func TestTheStartListsTheTools(t *testing.T) {
	slowtest.Mark(t)
	path := textFile(t, "env.py", "class E:\n tools = ['look', 'step']\n def reset(self): pass\n def look(self): pass\n def step(self, to): return to\n def get_reward(self): return 1")
	code, printed := playThinker(t, "run", 1, "python: {workers: 1}, tasks: TASKS, env: "+path)
	require.Equal(t, cmd.ExitDone, code, printed)
	assert.Contains(t, printed, "the model can call look, step\n")
	assert.Contains(t, printed, "focus takes E.step for a tool")
}
