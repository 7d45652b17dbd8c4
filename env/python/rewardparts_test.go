package python

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// decodingHost knows the ids of [reasoned] and [twoTurns].
func decodingHost(t *testing.T) *Host {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	h.SetNoText = true
	texts := []string{"<user>2+2?<model>", "<think>so</think>4", "<end>", "<call>", "<think>\n"}
	h.Decode = func(ids []rollout.TokenID) (text string, _ []int) {
		for _, id := range ids {
			text += texts[id]
		}
		return text, nil
	}
	h.Text = func(ids []rollout.TokenID) string { return texts[ids[0]] }
	return h
}

func reasoned() reward.Sample {
	s := samples("<think>so</think>4")[0]
	s.Completion = []rollout.Message{{Role: rollout.RoleAssistant, Content: "4", Reasoning: "so", Sampled: []rollout.TokenID{1, 2}}}
	s.PromptTokens, s.Tokens = []rollout.TokenID{0}, []rollout.TokenID{1, 2}
	s.Single = true
	return s
}

func twoTurns() reward.Sample {
	s := reasoned()
	s.Completion = []rollout.Message{{Role: rollout.RoleAssistant, Content: "first", Sampled: []rollout.TokenID{3, 2}}, rollout.User("result"), s.Completion[0]}
	s.Text = "all"
	s.Single = false
	return s
}

// showing returns a reward that raises an error with a value.
func showing(t *testing.T, h *Host, parameters, value string) reward.Reward {
	return load(t, h, fmt.Sprintf("def reward(%s):\n    raise Exception(str((%s)))\n    return 1", parameters, value))
}

// shownBy returns that value. The sample lacks what the engine would not build.
func shownBy(t *testing.T, r reward.Reward, s reward.Sample) string {
	t.Helper()
	if r.NoText {
		s.Text = ""
		s.PromptTokens, s.Tokens = nil, nil
	}
	f := r.Score(t.Context(), []reward.Sample{s})[0].Failure
	require.NotNil(t, f)
	line, _, _ := strings.Cut(f.Detail, "\n")
	_, value, found := strings.Cut(line, "Exception: ")
	require.True(t, found, f.Detail)
	return value
}

func TestEachFormGetsItsOwnTextOrTheChosenOne(t *testing.T) {
	h := decodingHost(t)
	const reply = "<think>so</think>4"
	for _, c := range []struct{ parameters, value, want string }{
		{"response, label", "response", "4"},
		{"predict", "predict", reply},
		{"solution_str", "solution_str", reply},
		{"solution_strs, ground_truths", "solution_strs[0]", reply},
		{"predicts, ground_truths", "predicts[0]", reply},
		{"completions, **more", "completions[0]", reply},
		{"completions", "completions[0][0]['content']", reply},
		{"completion, state", "state['completion']", reply},
		{"args, sample", "sample.response", reply + "<end>"},
		{"prompt, completions", "completions", reply + "<end>"},
		{"queries, labels", "queries[0]", "<user>2+2?<model>" + reply + "<end>"},
		{"task_info, action", "action", reply},
		{"ground_truth, response", "response", reply},
		{"reward_inputs", "reward_inputs[0]['response']", reply},
		{"reward_input", "reward_input['response']", reply},
	} {
		r := showing(t, h, c.parameters, c.value)
		assert.Equal(t, c.want, shownBy(t, r, reasoned()), c.parameters)
		assert.Equal(t, c.want, r.Input(reasoned()), c.parameters)
		chosen := reasoned()
		chosen.Chosen = new("chosen")
		assert.Equal(t, "chosen", shownBy(t, r, chosen), c.parameters)
		assert.Equal(t, "chosen", r.Input(chosen), c.parameters)
	}
	chosen := twoTurns()
	chosen.Chosen, chosen.Output = new("chosen"), new("printed")
	assert.Equal(t, "[[{'role': 'assistant', 'content': 'chosen'}]]", shownBy(t, showing(t, h, "completions", "completions"), chosen))
	assert.Equal(t, "chosen", shownBy(t, showing(t, h, "output", "output"), chosen))
	assert.Nil(t, showing(t, h, "completion_ids", "1").Input)
}

func TestARewardGetsEachPartThatItCanRead(t *testing.T) {
	h := decodingHost(t)
	for _, c := range []struct {
		parameters, value, want string
		noText                  bool
	}{
		{"response, prompt", "response, prompt", "('4', '2+2?')", true},
		{"response, **more", "response", "4", true},
		{"response, **more", "more['solution_str']", "all", false},
		{"response, **more", "(lambda: more)()['solution_str']", "all", false},
		{"response, **more", "locals()['mo' + 're']['solution_str']", "all", false},
		{"response, state", "state['solution_str']", "all", false},
		{"response, completion_ids", "completion_ids", "[1, 2]", false},
		{"response, completion", "completion[1]['content']", "result", false},
		{"solution_str, extra_info", "solution_str, extra_info['num_turns']", "('all', 4)", false},
	} {
		r := showing(t, h, c.parameters, c.value)
		assert.Equal(t, c.noText, r.NoText, c.value)
		assert.Equal(t, c.want, shownBy(t, r, twoTurns()), c.value)
	}
}

// python/tests/plugins/test_reward_texts.py compares this count with that of verl's own loop.
func TestVerlCountsNoTurnAfterTheLastReply(t *testing.T) {
	atLimit := twoTurns()
	atLimit.Completion = append(atLimit.Completion, rollout.User("result"))
	h := decodingHost(t)
	assert.Equal(t, "4", shownBy(t, showing(t, h, "solution_str, extra_info", "extra_info['num_turns']"), atLimit))
}

func TestOtherPartsAreNotSent(t *testing.T) {
	from := twoTurns()
	from.Notes, from.TurnAgents = []string{"note"}, []string{"solver"}
	var to sample
	(&scorer{Parts: []string{partAnswer}}).addParts(&to, from)
	want := []rollout.Message{rollout.Assistant(""), rollout.User(""), rollout.Assistant("4")}
	assert.Equal(t, sample{Prompt: []rollout.Message{}, Completion: want}, to)
}

func TestNotesAndTheAgentsOfTurns(t *testing.T) {
	h := decodingHost(t)
	s := twoTurns()
	s.Notes, s.TurnAgents = []string{"n"}, []string{"a", "b"}
	withColumns := s
	withColumns.Task.Row = json.RawMessage(`{"notes": 1, "turn_agents": 2}`)
	const one, many = "notes, turn_agents", "notes[0], turn_agents[0]"
	for first, value := range map[string]string{
		"": one, "response,": one, "solution_str,": one, "args, sample,": one, "task_info, action,": one, "reward_input,": one,
		"completions,": many, "args, samples,": many, "reward_inputs,": many,
	} {
		r := showing(t, h, first+"notes, turn_agents=[None]", value)
		require.NoError(t, r.Check([]rollout.Task{s.Task}), first)
		assert.Equal(t, "(['n'], ['a', 'b'])", shownBy(t, r, s), first)
		assert.Contains(t, shownBy(t, r, twoTurns()), "([], ", first)
		assert.Equal(t, "(1, 2)", shownBy(t, r, withColumns), first)
		require.NoError(t, r.Check([]rollout.Task{withColumns.Task}), first)
		assert.Regexp(t, `^\(None, \[?None`, shownBy(t, r, s), "a row that lacks the columns: %s", first)
	}
	assert.Equal(t, "False", shownBy(t, showing(t, h, "response, **more", "'notes' in more"), s))
	assert.ErrorContains(t, showing(t, h, "response, turn_agents", "1").Check([]rollout.Task{s.Task}), "asks for turn_agents")
}

func TestRewardsOfEasyR1AndSwift(t *testing.T) {
	h := decodingHost(t)
	const orm = "class ORM:\n    def __init__(self, args=None): self.args = args\nclass Mine(ORM):\n    def __call__"
	const swift = orm + "(self, completions, messages, **k): return [dict(score=self.args.w, c=completions[0], m=[m['content'] for m in messages[0]], ids=k['response_token_ids'][0], cut=k['is_truncated'][0])]"
	opened, chosen := reasoned(), reasoned()
	opened.PromptTokens, opened.Text = []rollout.TokenID{0, 4}, "so"
	opened.Truncated = true
	chosen.Chosen = new("chosen")
	const input = `{"response": "<think>so</think>4", "response_length": 2, "ground_truth": "4"}`
	for _, c := range []struct {
		code, name string
		sample     reward.Sample
		extra      string
	}{
		{"def f(reward_inputs, w): return [dict(one, overall=w) for one in reward_inputs]", "", reasoned(), input},
		{"REWARD_TYPE = 'sequential'\ndef f(one, w): return dict(one, overall=w)", "", reasoned(), input},
		{"def f(reward_input, w): return dict(overall=w, score=7)", "", reasoned(), `{"score": 7}`},
		{"def f(predict, w): return dict(overall=w, format=1)", "", reasoned(), `{"format": 1}`},
		{swift, "", twoTurns(), `{"c": "<think>so</think>4", "m": ["2+2?", "<call>", "result", "<think>so</think>4"], "ids": [[3, 2], [1, 2]], "cut": false}`},
		{swift + "\norms = {'mine': Mine}", "mine", opened, `{"c": "<think>\nso", "m": ["2+2?", "<think>\nso"], "ids": [1, 2], "cut": true}`},
		{orm + "(self, infer_requests, solution): return [dict(score=self.args.w, got=infer_requests + solution)]", "", chosen, `{"got": ["chosen", "4"]}`},
		{orm + "(self, response): return dict(score=0.5, got=response)\n    def __init__(self, w): pass", "", reasoned(), `{"got": "4"}`},
	} {
		r, err := h.Reward(t.Context(), RewardConfig{Path: file(t, "score.py", c.code), Name: c.name, Args: map[string]any{"w": 0.5}})
		require.NoError(t, err, c.code)
		require.NoError(t, r.Check([]rollout.Task{c.sample.Task}), c.code)
		got := r.Score(t.Context(), []reward.Sample{c.sample})[0]
		require.Nil(t, got.Failure, c.code)
		assert.Equal(t, 0.5, *got.Value, c.code)
		assert.JSONEq(t, c.extra, string(got.Extra), c.code)
	}
	for code, want := range map[string]string{
		"def f(reward_inputs, longest): return []":             "f needs longest. Set in reward.args",
		"REWARD_TYPE = 'all'\ndef f(reward_inputs): return []": "it can be batch or sequential",
	} {
		_, err := h.Reward(t.Context(), RewardConfig{Path: file(t, "score.py", code)})
		assert.ErrorContains(t, err, want)
	}
}

func TestLogMetricGivesTheMeanOfItsCalls(t *testing.T) {
	r := load(t, decodingHost(t), "def f(completions, log_metric):\n    log_metric('a', 1); log_metric('a', 0); log_metric('b', 3)\n    return [0, 1]")
	for _, got := range r.Score(t.Context(), samples("4", "5")) {
		assert.JSONEq(t, `{"a": 0.5, "b": 3}`, string(got.Extra))
	}
}

func TestWhatARewardGetsFromItsTrainer(t *testing.T) {
	h := decodingHost(t)
	const state = "completions, trainer_state"
	for _, c := range []struct{ trainer, version, parameters, value, want, warning string }{
		{`{"name": "slime"}`, "0", "response, label", "response", "<think>so</think>4<end>", ""},
		{`{"name": "slime"}`, "0", "response, answer", "response", "4", ""},
		{`{"name": "slime", "skip_special_tokens": true}`, "0", "response, label", "response", "<think>so</think>4", ""},
		{`{"skip_special_tokens": true, "args": {"n": 2}}`, "0", "args, sample", "sample.response, args.n", "('<think>so</think>4', 2)", ""},
		{`{"parses_replies": true}`, "0", "completions", "completions[0][0]['content']", "4", ""},
		{`{"max_steps": 40, "steps_per_epoch": 8}`, "12", state, "trainer_state.global_step, trainer_state.max_steps, trainer_state.epoch", "(12, 40, 1.5)", ""},
		{`{}`, "global_step_7+lora2", state, "trainer_state.global_step", "7", ""},
		{`{}`, "tinker://4f:train:0/sampler_weights/step-9", state, "trainer_state.global_step", "9", ""},
		{`{}`, "3fa9", state, "trainer_state.global_step", "0", `"3fa9" of the weights names no step`},
		{`{}`, "3", state, "trainer_state.max_steps", "1", "reads max_steps of trainer_state"},
	} {
		var notices strings.Builder
		h.Notice, h.Trainer = &notices, json.RawMessage(c.trainer)
		h.Version = func() rollout.PolicyVersion { return rollout.PolicyVersion(c.version) }
		assert.Equal(t, c.want, shownBy(t, showing(t, h, c.parameters, c.value), reasoned()), "%+v", c)
		assert.Contains(t, notices.String(), c.warning)
		assert.Equal(t, c.warning != "", strings.Contains(notices.String(), "warning"), "%+v", c)
	}
}
