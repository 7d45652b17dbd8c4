package python

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestArguments(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	h.Decode = func(ids []rollout.TokenID) (string, []int) {
		return []string{"<user>2+2?<model>", "4<end>"}[ids[0]], nil
	}
	cut := samples("4")
	cut[0].Truncated = true
	cut[0].PromptTokens = []rollout.TokenID{0}
	cut[0].Tokens = []rollout.TokenID{1}
	cut[0].Task.Row = json.RawMessage(`{"answer":"long","ground_truth":"g","final":[2.0,null],"answers":["a"],"completion":"c","state":"s","text":"t","info":null,"extra_info":{"k":null}}`)
	cut[0].Task.Original = rollout.Original{Truth: json.RawMessage(`[2.0,null]`), TruthColumn: "final"}
	for _, c := range []struct{ parameters, value, want string }{
		{"response, answer", "answer", "[2.0, None]"},
		{"response, answer, final", "answer, final", "('long', [2.0, None])"},
		{"response, final, ground_truth", "ground_truth", "'g'"},
		{"completions, answer, ground_truth", "ground_truth", "['g']"},
		{"completions, ground_truth", "ground_truth", "[[2.0, None]]"},
		{"solution_str, ground_truth", "ground_truth", "[2.0, None]"},
		{"response, answer, target=100, task='math'", "answer, target, task", "([2.0, None], 100, 'math')"},
		{"completions, target=100, answer='a', **more", "target, answer, more.get('data_source', 'gsm')", "(100, ['long'], 'gsm')"},
		{"response, answers", "response, answers", "('4', ['a'])"},
		{"text, response", "text, response", "('t', '4')"},
		{"response, completion, state, info", "response, completion, state, info", "('4', 'c', 's', None)"},
		{"completions, completion, state, info, answer", "completion, state, info, answer", "(['c'], ['s'], [None], ['long'])"},
		{"completions, trainer_state", "trainer_state.global_step / trainer_state.max_steps", "0.0"},
		{"solution_str, extra_info", "extra_info", "{'k': None, 'num_turns': 2, 'rollout_reward_scores': {}}"},
		{"queries, prompts, labels", "queries, prompts, labels", "(['<user>2+2?<model>4<end>'], ['<user>2+2?<model>'], [[2.0, None]])"},
		{"prompt, completions", "prompt, completions", "('<user>2+2?<model>', '4<end>')"},
		{"args, sample", "sample.prompt + sample.response, sample.status is sample.Status.TRUNCATED", "('<user>2+2?<model>4<end>', True)"},
	} {
		r := load(t, h, fmt.Sprintf("def reward(%s):\n    raise Exception(repr((%s)))\n    return 1", c.parameters, c.value))
		require.NoError(t, r.Check([]rollout.Task{cut[0].Task}), c.parameters)
		assert.Contains(t, r.Score(t.Context(), cut)[0].Failure.Detail, "Exception: "+c.want+"\n", c.parameters)
	}
}

func TestARewardGetsTheTextAsItIs(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	r := load(t, newHost(t, 1, time.Minute), "def reward(solution_str, ground_truth):\n    raise Exception('text ' + solution_str.encode().hex())\n    return 1")
	for _, c := range []struct{ text, reasoning, content string }{
		{"4", "", "4"},
		{" 4\n", "", "4"},
		{"<think>4 é</think>\n4!", "4 é", "4"},
		{"4 <think>so</think>", "so", "4"},
		{"five", "", "4"},
		{"é", "", "\xc3"},
		{"", "", ""},
	} {
		one := samples(c.text)
		one[0].Completion[0].Reasoning, one[0].Completion[0].Content = c.reasoning, c.content
		assert.Contains(t, r.Score(t.Context(), one)[0].Failure.Detail, fmt.Sprintf("Exception: text %x\n", c.text), "%+v", c)
	}
}

func TestRewardThatReadsTheTruthNeedsOne(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	without := []rollout.Task{{Origin: "train.jsonl:9", Row: json.RawMessage(`{"Answer":"4"}`)}}
	for _, c := range []struct{ parameters, read string }{
		{"solution_str, ground_truth", "ground_truth"},
		{"solution_strs, ground_truths", "ground_truths"},
		{"queries, labels", "labels"},
		{"args, sample", "sample.label"},
		{"ground_truth, response", "ground_truth"},
	} {
		t.Run(c.parameters, func(t *testing.T) {
			var notices strings.Builder
			h.Notice = &notices
			r := load(t, h, fmt.Sprintf("def reward(%s): return %s", c.parameters, c.read))
			assert.ErrorContains(t, r.Check(without), "tasks.columns.truth")
			assert.NoError(t, r.Check([]rollout.Task{samples("4")[0].Task}))
			assert.NoError(t, r.Check(without), "a later row may lack it")
			assert.Contains(t, notices.String(), "train.jsonl:9 has no correct answer")
		})
	}
}

func TestGameOrTools(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	for _, c := range []struct{ step, convention, want string }{
		{"result = '', 1, True; return result", "", "text"},
		{"return self._end()", "", "text"},
		{"return tuple(['', 1, True])", "", "tools"},
		{"return tuple(['', 1, True])", "gymnasium", "text"},
	} {
		var notices strings.Builder
		h.Notice = &notices
		path := file(t, "env.py", "class E:\n    def reset(self): return ''\n    def _end(self): return '', 1, True\n    def step(self, move): 'Moves.'; "+c.step)
		assert.Equal(t, c.want, open(t, h, EnvConfig{Path: path, Convention: c.convention}).loaded.Replies, c.step)
		assert.Equal(t, c.want == "tools", strings.Contains(notices.String(), "env.convention"), c.step)
	}
}
