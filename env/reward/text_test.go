package reward

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTexts(t *testing.T) {
	exact := func(c ExactConfig) Reward { return made(t)(Exact(c)) }
	regex := func(p string) Reward { return made(t)(Regex(RegexConfig{p})) }
	for name, c := range map[string]struct {
		reward Reward
		reply  string
		truth  any
		right  bool
		answer string
	}{
		"equal":                   {exact(ExactConfig{}), " Paris\n", "Paris", true, "Paris"},
		"blanks around a pattern": {regex(`^(?<answer>\d+)$`), "  42\n", 42, true, "42"},
		"more text":               {exact(ExactConfig{}), "It is Paris", "Paris", false, "It is Paris"},
		"case":                    {exact(ExactConfig{}), "paris", "Paris", false, "paris"},
		"case is ignored":         {exact(ExactConfig{IgnoreCase: true}), "PARIS", "Paris", true, "PARIS"},
		"number":                  {exact(ExactConfig{}), "18", 18, true, "18"},
		"number with a point":     {exact(ExactConfig{}), "2", json.RawMessage("2.0"), true, "2"},
		"digits as a text":        {exact(ExactConfig{}), "2", "2.0", false, "2"},
		"boolean":                 {exact(ExactConfig{}), "True", true, true, "True"},
		"other boolean":           {exact(ExactConfig{}), "False", true, false, "False"},
		"object":                  {exact(ExactConfig{}), "Lima", json.RawMessage(`{"target": ["Lima"]}`), true, "Lima"},
		"object of SQuAD":         {exact(ExactConfig{}), "7", json.RawMessage(`{"text": ["Lima"], "answer_start": [7]}`), false, "7"},
		"one of several":          {exact(ExactConfig{}), "Lutetia", []string{"Paris", "Lutetia"}, true, "Lutetia"},
		"after":                   {exact(ExactConfig{After: "Answer:"}), "Answer: Rome? No.\nAnswer: Paris", "Paris", true, "Paris"},
		"after in bold":           {exact(ExactConfig{After: "Answer:"}), "**Answer:** Paris", "Paris", true, "Paris"},
		"bold before the colon":   {exact(ExactConfig{After: "Answer:"}), "**Answer**: Rome", "Paris", false, "Rome"},
		"bold answer":             {exact(ExactConfig{After: "Answer:"}), "**Answer: Paris**", "Paris", true, "Paris"},
		"bold key":                {exact(ExactConfig{After: "**Answer:**"}), "**Answer:** **Paris**", "Paris", true, "Paris"},
		"stars in the answer":     {exact(ExactConfig{After: "Answer:"}), "Answer: f(**a, **b)", "f(**a, **b)", true, "f(**a, **b)"},
		"nothing after":           {exact(ExactConfig{After: "Answer:"}), "Paris", "Paris", false, "none"},
		"group":                   {regex(`(?m)^Answer: (?<answer>.*)$`), "Answer: Rome\nAnswer: Paris\n", "Paris", true, "Paris"},
		"group of another truth":  {regex(`Answer: (?P<answer>\w+)`), "Answer: Rome", "Paris", false, "Rome"},
		"group without a match":   {regex(`Answer: (?<answer>\w+)`), "Paris", "Paris", false, "none"},
	} {
		t.Run(name, func(t *testing.T) {
			right, answer := verdict(t, c.reward, replied(c.reply, c.truth))
			require.Equal(t, c.right, right)
			require.Equal(t, c.answer, answer)
		})
	}
}

func TestATruthThatIsNoTextIsRefused(t *testing.T) {
	for _, truth := range []string{`{"city": "Lima"}`, `[[1, 2], [3, 4]]`, `[{"a": 1}]`, `{"target": []}`} {
		err := made(t)(Exact(ExactConfig{})).Check([]rollout.Task{replied("", json.RawMessage(truth)).Task})
		require.ErrorContains(t, err, "tasks.jsonl:7: ", truth)
		require.ErrorContains(t, err, "tasks.columns.truth", truth)
	}
}

// A pattern without a group needs no truth. It does not see the reasoning.
func TestAPatternWithoutAGroup(t *testing.T) {
	r := made(t)(Regex(RegexConfig{`<answer>.*</answer>|#### \d`}))
	got := r.Score(t.Context(), []Sample{replied("<answer>5</answer>", nil), replied("5", nil)})
	require.Equal(t, 1.0, *got[0].Value)
	require.JSONEq(t, `{"answer": "<answer>5</answer>"}`, string(got[0].Extra))
	require.Equal(t, 0.0, *got[1].Value)
	require.JSONEq(t, `{"answer": null}`, string(got[1].Extra))
}

func TestConfigsAreRefused(t *testing.T) {
	for want, c := range map[string]interface{ Validate() error }{
		"pattern: missing":                       RegexConfig{},
		"pattern: error parsing":                 RegexConfig{"(?=a)"},
		`pattern: the group "score" has`:         RegexConfig{"(?<score>a)"},
		"tolerance: -1, must be":                 NumberConfig{-1},
		"url: missing":                           HTTPConfig{},
		`url: "a:1" does not begin with http://`: HTTPConfig{URL: "a:1"},
		"connections: -1 is less than 0":         HTTPConfig{Connections: -1},
		"timeout: -1s is less than 0":            CommandConfig{Timeout: -time.Second},
		"command: missing; give the program":     CommandConfig{},
		"workers: -1 is less than 0":             CommandConfig{Workers: -1},
	} {
		require.ErrorContains(t, c.Validate(), want)
	}
}
