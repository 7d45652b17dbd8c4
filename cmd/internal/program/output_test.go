package program

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/env/reward"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestTheOutputOfACommandIsHiddenAndLogged(t *testing.T) {
	t.Setenv("DB_PASSWORD", "cat")
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	r := newRig(t, Config{Command: inBash(t, "ask; echo log >&2; echo $OPENAI_API_KEY $DB_PASSWORD my-long-password 42"), Variables: []string{"DB_PASSWORD"}}, Job{})
	x := expansion("a", "")
	x.Log = log.Answers(t.Context(), "a", "0")
	for range 2 {
		s, err := r.end(secret.With(t.Context(), "my-long-password"), x)
		require.NoError(t, err)
		assert.Equal(t, new(strings.Repeat(secret.Mask+" ", 3)+"42\n"), s.Output)
	}
	assert.EqualValues(t, 1, r.policy.Calls())
	assert.Len(t, r.warnings.Texts(), 1, "a mask can change a reward")
}

func TestWhatAFunctionReturns(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(file, []byte(`
import dataclasses, json, urllib.request

@dataclasses.dataclass
class City:
    name: str
    near: list

async def play(row, messages, base_url, api_key):
    request = urllib.request.Request(base_url + "/chat/completions", json.dumps({"messages": messages}).encode(), {"Authorization": "Bearer " + api_key})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
    return eval(row["returns"])
`), 0o600))
	host := python.New(python.Config{Workers: 1})
	defer func() { require.NoError(t, host.Close()) }()
	for _, c := range []struct {
		returns, output string
		reward          *float64
	}{
		{"42", "42", new(42.0)},
		{"True", "True", new(1.0)},
		{"'0.5'", "0.5", nil},
		{"'Rome'", "Rome", nil},
		{"'nan'", "nan", nil},
		{"10**40", "1" + strings.Repeat("0", 40), nil},
		{"api_key", secret.Mask, nil},
		{"{'score': 0.5, 'output': 'Rome'}", "Rome", new(0.5)},
		{"City('Köln', [City('Bonn', [])])", `{"name": "Köln", "near": [{"name": "Bonn", "near": []}]}`, nil},
	} {
		t.Run(c.returns, func(t *testing.T) {
			x := expansion("a", fmt.Sprintf(`{"returns": %q}`, c.returns))
			s, err := newRig(t, Config{Path: file}, Job{Python: host}).end(t.Context(), x)
			require.NoError(t, err)
			assert.Equal(t, rollout.StopAnswered, s.Reason())
			assert.Equal(t, &c.output, s.Output)
			assert.Equal(t, c.reward, outcomeOf(s))

			r := newRig(t, Config{Path: file}, Job{Python: host, RewardsOutcome: true})
			s, err = r.end(t.Context(), x)
			require.NoError(t, err)
			assert.Equal(t, c.reward != nil, s.Reason().Scored(), "the job needs a number")
		})
	}
}

func sampleOf(reply string, output *string) reward.Sample {
	return reward.Sample{
		Task: rollout.Task{Truth: []byte(`"42"`)}, Stop: rollout.StopAnswered, Output: output,
		Prompt:     []rollout.Message{rollout.User("go")},
		Completion: []rollout.Message{{Role: rollout.RoleAssistant, Content: reply, ToolCalls: []rollout.ToolCall{{Name: "submit", Arguments: []byte("{}")}}}},
	}
}

func TestWhatABuiltInRewardReads(t *testing.T) {
	number, err := reward.Number(reward.NumberConfig{})
	require.NoError(t, err)
	exact, err := reward.Exact(reward.ExactConfig{})
	require.NoError(t, err)
	for _, c := range []struct {
		name, reply, output, truth, warning        string
		exact, returned, crashed, noCall, observed bool
		want                                       float64
	}{
		{name: "no text", reply: "\n", output: "42\n", want: 1},
		{name: "a wrong output", output: "41\n"},
		{name: "logs before the answer", output: "the answer is 41\n42\n", want: 1},
		{name: "logs before an exact answer", output: "loading\n42\n", exact: true, want: 1},
		{name: "an exact answer of two lines", output: "loading\na\nb\n", truth: `"a\nb"`, exact: true, want: 1},
		{name: "indented JSON", output: "{\n \"answer\": 42,\n \"sure\": 1\n}\n", want: 1},
		{name: "logs after the answer", output: "the answer is 42\ntook 3 s\n", warning: "Print the answer last"},
		{name: "a returned text has no logs", output: "the answer is 42\nI used 3 tools", returned: true, want: 1},
		{name: "a crash", output: "the tool said 42\n", crashed: true},
		{name: "text before the call", reply: "I submit it.", output: "42\n", want: 1},
		{name: "right text and a wrong call", reply: "42", output: "41\n"},
		{name: "a result after the call", reply: "I submit it.", output: "42\n", observed: true, want: 1},
		{name: "a call without an output", reply: "42", output: "\n", want: 1},
		{name: "text, a call and logs", reply: "Here.", output: "the answer is 42\ntook 3 s\n", warning: "Print the answer last"},
		{name: "wrong words", reply: "41", output: "42\n", noCall: true, warning: "output would get 1"},
		{name: "right words", reply: "42", output: "41\n", noCall: true, want: 1},
		{name: "an empty reply", output: "42\n", noCall: true, want: 1},
		{name: "both agree", reply: "It is 42.", output: "42\n", want: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var warnings notice.Channel
			r := &AnswerReader{Reward: number, Printed: !c.returned, Warnings: &warnings}
			if c.exact {
				r.Reward = exact
			}
			s := sampleOf(c.reply, &c.output)
			s.Task.Truth = []byte(cmp.Or(c.truth, `"42"`))
			if c.noCall {
				s.Completion = append(s.Completion, rollout.User("go on"), rollout.Assistant(c.reply))
			}
			if c.observed {
				s.Completion = append(s.Completion, rollout.User("submitted"))
			}
			if c.crashed {
				s.Stop = rollout.StopProgramFailed
			}
			for _, got := range r.Score(t.Context(), []reward.Sample{s, s}) {
				assert.Equal(t, &c.want, got.Value)
			}
			if c.warning == "" {
				assert.Empty(t, warnings.Texts())
				return
			}
			require.Len(t, warnings.Texts(), 1)
			assert.Contains(t, warnings.Texts()[0], c.warning)
		})
	}
}

func TestWhatTheParameterOutputGets(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	host := python.New(python.Config{Workers: 1})
	defer func() { require.NoError(t, host.Close()) }()
	const column = `{"output": "column"}`
	for _, c := range []struct {
		name, parameters, reads, row, firstRow string
		output                                 *string
		want                                   any
	}{
		{name: "alone", parameters: "output, answer", output: new("printed"), want: "printed"},
		{name: "alone, with a column", parameters: "output, answer", row: column, output: new("printed"), want: "printed"},
		{name: "alone, without a program", parameters: "output, answer", want: "reply"},
		{name: "alone, with a silent program", parameters: "output, answer", output: new(""), want: "reply"},
		{name: "alone, with a program that prints the reply", parameters: "output, answer", output: new("reply\n"), want: "reply"},
		{name: "beside the reply", parameters: "response, output", output: new(""), want: ""},
		{name: "beside a completion", parameters: "completion, output", output: new("printed"), want: "printed"},
		{name: "a column", parameters: "response, output", row: column, output: new("printed"), want: "column"},
		{name: "a column of other rows", parameters: "response, output", firstRow: column, output: new("printed")},
		{name: "verl", parameters: "data_source, solution_str, ground_truth, output=None", output: new("printed"), want: "printed"},
		{name: "trl", parameters: "completions, output, **kwargs", reads: "output[0]", output: new("printed"), want: "printed"},
		{name: "verifiers", parameters: "completion, state", reads: "state['output']", output: new("printed"), want: "printed"},
		{name: "slime", parameters: "args, sample", reads: "sample.metadata['output']", output: new("printed"), want: "printed"},
		{name: "rllm", parameters: "task_info, action, output", output: new("printed"), want: "printed"},
		{name: "keywords that name it", parameters: "response, **kwargs", reads: `kwargs["output"]`, output: new("printed"), want: "printed"},
		{name: "other keywords", parameters: "response, **kwargs", reads: "'printed' in kwargs.values()", output: new("printed"), want: false},
	} {
		t.Run(c.name, func(t *testing.T) {
			result := fmt.Sprintf(`{"score": 1, "got": %s}`, cmp.Or(c.reads, "output"))
			if c.name == "trl" {
				result = "[" + result + "]"
			}
			file := filepath.Join(t.TempDir(), "score.py")
			require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "def score(%s):\n    return %s\n", c.parameters, result), 0o600))
			r, err := host.Reward(t.Context(), python.RewardConfig{Path: file, OfProgram: true})
			require.NoError(t, err)
			s := sampleOf("reply", c.output)
			first := s.Task
			first.Row = []byte(cmp.Or(c.firstRow, "{}"))
			s.Task.Row = []byte(cmp.Or(c.row, "{}"))
			require.NoError(t, r.Check([]rollout.Task{first, s.Task}))
			got := r.Score(t.Context(), []reward.Sample{s})[0]
			require.Nil(t, got.Failure)
			var extra map[string]any
			require.NoError(t, json.Unmarshal(got.Extra, &extra))
			assert.Equal(t, c.want, extra["got"])
		})
	}
}

func TestTheColumnsThatAProgramGets(t *testing.T) {
	task := expansion("a", `{"answer": 7, "worked": "3+4", "info": {"level": 1, "gold": 7}}`).Task
	command := []string{"agent"}
	for _, c := range []struct {
		name    string
		config  Config
		sandbox *sandbox.TaskOpener
		want    string
	}{
		{name: "a command", config: Config{Command: command}, want: "info.gold, info.level, messages, worked"},
		{name: "a command with a list", config: Config{Command: command, Columns: []string{"info.level"}}, want: "info.level, messages"},
		{name: "a command with an empty list", config: Config{Command: command, Columns: []string{}}, want: "messages"},
		{name: "a function", want: "answer, info.gold, info.level, worked"},
		{name: "a function with a list", config: Config{Columns: []string{"answer"}}, want: "answer"},
		{name: "the sandbox", config: Config{Command: command}, sandbox: &sandbox.TaskOpener{}, want: "id, messages, prompt"},
		{name: "the sandbox with a list", config: Config{Command: command, Columns: []string{"worked"}}, sandbox: &sandbox.TaskOpener{}, want: "id, messages, prompt, worked"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var notice strings.Builder
			p := &Player{config: c.config, terminal: c.sandbox, job: Job{Notice: &notice}}
			tasks := slices.Values([]rollout.Task{expansion("empty", "{}").Task, task})
			require.NoError(t, p.checkColumns(tasks))
			p.showColumns(tasks)
			p.showColumns(tasks)
			assert.Equal(t, "program gets the columns: "+c.want+" (player.columns)\n", notice.String())
		})
	}
	p := &Player{config: Config{Columns: []string{"worked", "info.levle"}}}
	assert.ErrorContains(t, p.checkColumns(slices.Values([]rollout.Task{task})), "info.level")
}

func TestTheShownTextIsTheOneThatIsScored(t *testing.T) {
	s := sampleOf("I will call it.", new("42"))
	assert.Equal(t, "42", ReplyOrOutput(s))
	s.Completion = append(s.Completion, rollout.Assistant("41"))
	assert.Equal(t, "41", ReplyOrOutput(s))
}
