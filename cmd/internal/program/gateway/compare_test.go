package gateway

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// The program gets a reply, edits it, and sends it back with the next question.
func TestAReplyComesBack(t *testing.T) {
	type edit func(obj) obj
	unchanged := func(m obj) obj { return m }
	set := func(key string, value any) edit { return func(m obj) obj { return with(m, key, value) } }
	asText := func(text string) edit {
		return func(m obj) obj { return with(with(m, "reasoning_content", nil), "content", text) }
	}
	setInCall := func(key, value string) edit {
		return func(m obj) obj {
			callOf(m, 0)["function"].(obj)[key] = value
			return m
		}
	}
	arguments := func(text string) edit { return setInCall("arguments", text) }
	onlyCall := func(i int) edit { return func(m obj) obj { return with(m, "tool_calls", []obj{callOf(m, i)}) } }
	const thinks = "<think>\nwhy\n</think>\n\nso it is \n"
	twoCallsOnLines := call("{}") + "\n" + call(`{"b":2}`)
	inexact := setup{abilities: func(a *policy.Abilities) { a.Encode = nil }}
	forks := setup{DroppedReasoning: "fork"}

	for _, c := range []struct {
		name    string
		setup   setup
		reply   string
		edit    edit
		outcome outcome
		// inPrompt is how the model sees the reply then.
		inPrompt string
	}{
		{name: "arguments written anew", reply: call(`{ "a":"\u00e9" }`), edit: arguments(`{"a": "é"}`), outcome: outcomeSame},
		{name: "equal numbers", reply: call(`{"a":1.0,"b":[1e2]}`), edit: arguments(`{"b":[100],"a":1}`), outcome: outcomeSame},
		{name: "content null", reply: call("{}"), edit: set("content", nil), outcome: outcomeSame},
		{name: "content empty", reply: call("{}"), edit: set("content", ""), outcome: outcomeSame},
		{name: "content an empty list", reply: call("{}"), edit: set("content", []obj{}), outcome: outcomeSame},
		{name: "content absent", reply: call("{}"), outcome: outcomeSame, edit: func(m obj) obj {
			delete(m, "content")
			return m
		}},
		{name: "an empty reply", reply: "", edit: unchanged, outcome: outcomeSame},
		{name: "only reasoning", reply: "<think>why</think>", edit: unchanged, outcome: outcomeSame},
		{name: "a call in open reasoning", reply: "<think>why" + call("{}"), edit: unchanged, outcome: outcomeSame},
		{name: "a malformed call as text", reply: call("{oops"), edit: func(obj) obj { return assistant(call("{oops")) }, outcome: outcomeSame},
		{name: "the job forks, and the reasoning comes back", setup: forks, reply: thinks, edit: unchanged, outcome: outcomeSame},
		{name: "the job forks, and there is no reasoning", setup: forks, reply: "a", edit: unchanged, outcome: outcomeSame},

		{name: "reasoning dropped", reply: thinks, edit: set("reasoning_content", nil), outcome: outcomeTolerated},
		{name: "reasoning as text", reply: thinks, edit: asText("<think>\nwhy\n</think>so it is"), outcome: outcomeTolerated},
		{name: "the job forks, and the reasoning is text", setup: forks, reply: thinks, edit: asText("<think>why</think>\n\nso it is"), outcome: outcomeTolerated},
		{name: "reasoning as text before a call", reply: "<think>why</think>" + call("{}"), edit: asText("<think>\nwhy\n</think>"), outcome: outcomeTolerated},
		{name: "other reasoning as text", reply: thinks, edit: asText("<think>why not</think>so it is"), outcome: outcomeChanged},
		{name: "reasoning as text before another text", reply: thinks, edit: asText("<think>why</think>no"), outcome: outcomeChanged},
		{name: "outer blanks", reply: thinks, edit: set("content", "so it is"), outcome: outcomeTolerated},

		{name: "more text", reply: "x = 1", edit: set("content", "x = 1</code>"), outcome: outcomeExtended, inPrompt: "x = 1</code>"},
		{name: "only the first call", reply: twoCallsOnLines, edit: onlyCall(0), outcome: outcomePartial, inPrompt: call("{}")},
		{name: "only the line before a call", reply: "I look.\n" + call("{}"), edit: set("tool_calls", nil), outcome: outcomePartial, inPrompt: "I look.\n"},
		{name: "only the text before a call", reply: "I look." + call("{}"), edit: set("tool_calls", nil), outcome: outcomePartial, inPrompt: "I look."},

		{name: "the job forks, and the reasoning is dropped", setup: forks, reply: thinks, edit: set("reasoning_content", nil), outcome: outcomeForked, inPrompt: "so it is \n"},
		{name: "the job forks, and the text is changed", setup: forks, reply: thinks, edit: func(obj) obj { return assistant("no") }, outcome: outcomeChanged, inPrompt: "no"},
		{name: "the job forks, and the reasoning is edited", setup: forks, reply: thinks, edit: set("reasoning_content", "because"), outcome: outcomeChanged},
		{name: "reasoning edited", reply: thinks, edit: set("reasoning_content", "because"), outcome: outcomeChanged},
		{name: "an inner blank", reply: thinks, edit: set("content", "so  it is"), outcome: outcomeChanged},
		{name: "another tool", reply: call("{}"), edit: setInCall("name", "g"), outcome: outcomeChanged},
		{name: "another argument", reply: call(`{"a":1}`), edit: arguments(`{"a":2}`), outcome: outcomeChanged},
		{name: "invalid JSON", reply: call(`{"a":1}`), edit: arguments(`{"a":1`), outcome: outcomeChanged, inPrompt: call(`"{\"a\":1"`)},
		{name: "only the second call", reply: twoCallsOnLines, edit: onlyCall(1), outcome: outcomeChanged},
		{name: "no call and no text", reply: call("{}"), edit: set("tool_calls", nil), outcome: outcomeChanged},
		{name: "the text behind a dropped call", reply: call("{}") + call(`{"b":2}`) + "I look.", edit: onlyCall(0), outcome: outcomeChanged},
		{name: "text in place of an empty reply", reply: "", edit: set("content", "new"), outcome: outcomeChanged, inPrompt: "new"},
		{name: "more text beside a call", reply: "a" + call("{}"), edit: set("content", "ab"), outcome: outcomeChanged},
		{name: "more text in place of a call", reply: "a" + call("{}"), edit: func(obj) obj { return assistant("ab") }, outcome: outcomeChanged, inPrompt: "ab"},
		{name: "more text and a new call", reply: "a", outcome: outcomeChanged, edit: func(obj) obj {
			return with(assistant("ab"), "tool_calls", []obj{{"id": "x", "function": obj{"name": "f"}}})
		}},
		{name: "more text and other reasoning", reply: thinks, outcome: outcomeChanged, edit: func(obj) obj {
			return with(assistant("so it is!"), "reasoning_content", "because")
		}},
		{name: "more text with a marker", reply: "x = 1", edit: set("content", "x = 1 and <tool_call>"), outcome: outcomeChanged},
		{name: "more text with the end of a turn", reply: "x = 1", edit: set("content", "x = 1<|im_end|>"), outcome: outcomeChanged},
		{name: "more text that the policy cannot encode", setup: inexact, reply: "x = 1", edit: set("content", "x = 12"), outcome: outcomeChanged, inPrompt: "x = 12"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, c.setup)
			reply := c.edit(r.chat(c.reply, user("go")))
			r.chat("done", user("go"), reply, user("<tool_call><|im_end|>"))
			f := r.end()
			assert.Equal(t, 1, f.Counts["turns."+string(c.outcome)], f.Counts)

			wantRows := []row{mainRow(1), mainRow(1)}
			if c.outcome == outcomeSame || c.outcome == outcomeTolerated {
				wantRows = []row{mainRow(2)}
			}
			assert.Equal(t, wantRows, f.rows())
			if c.inPrompt != "" {
				assert.Contains(t, r.prompt(), "assistant\n"+c.inPrompt+"<|im_end|>")
			}
			if c.outcome == outcomeExtended || c.outcome == outcomePartial {
				kept := f.Messages.At(1)
				assert.Equal(t, scripted.Encode(c.inPrompt), kept.Sampled)
				assert.Contains(t, c.inPrompt, kept.Content)
				assert.Less(t, len(kept.ToolCalls), 2)
			}
			// The prompt has four messages: the tools, the question, the reply and the next question.
			ends := slices.DeleteFunc(f.Live().Prefix().Slice(), func(id rollout.TokenID) bool { return id != scripted.IMEnd })
			require.Len(t, ends, 4, "a text became a control token")
		})
	}
}

// The expected results are those of json.loads(a) == json.loads(b) in Python, except for repeated keys.
func TestArgumentsAreComparedByValue(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		same       bool
	}{
		{"the order of keys", `{"a":1,"b":2}`, `{"b":2,"a":1}`, true},
		{"blanks in a nested value", `{"a":{"b":[1,null,true]}}`, `{"a": {"b": [1, null, true]}}`, true},
		{"an escape", `{"a":"\/"}`, `{"a":"/"}`, true},
		{"a float and an integer", `{"a":1.0}`, `{"a":1}`, true},
		{"zero with a sign", `{"a":-0}`, `{"a":0}`, true},
		{"integers beyond a float", `{"a":9007199254740993}`, `{"a":9007199254740992}`, false},
		{"other floats", `{"a":1.5}`, `{"a":1.25}`, false},
		{"other strings", `{"a":"x"}`, `{"a":"y"}`, false},
		{"true and false", `{"a":true}`, `{"a":false}`, false},
		{"a number and a string", `{"a":1}`, `{"a":"1"}`, false},
		{"a list and an object", `{"a":{}}`, `{"a":[]}`, false},
		{"the order of a list", `{"a":[1,2]}`, `{"a":[2,1]}`, false},
		{"another key", `{"a":null}`, `{"b":null}`, false},
		{"one more key", `{"a":1}`, `{"a":1,"b":1}`, false},
		{"a repeated key", `{"a":1}`, `{"a":1,"a":1}`, false},
		{"a repeated key on both sides", `{"a":{"b":1,"b":1}}`, `{ "a":{"b":1,"b":1}}`, true},
		{"invalid JSON", `{"a":1}`, `{"a":1`, false},
		{"the same invalid JSON", `{"a":1`, `{"a":1`, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := rollout.ToolCall{Name: "f", Arguments: []byte(c.a)}
			b := rollout.ToolCall{Name: "f", Arguments: []byte(c.b)}
			assert.Equal(t, c.same, sameCall(a, b))
			assert.Equal(t, c.same, sameCall(b, a))
		})
	}
}

func TestWhichTokensLookLikeMarkers(t *testing.T) {
	for _, marker := range []string{"<s>", "<tool_call>", "[INST]"} {
		assert.True(t, looksLikeMarker(marker), marker)
	}
	for _, code := range []string{"[]", "<>", "</a", "a]]", " <b>"} {
		assert.False(t, looksLikeMarker(code), code)
	}
}
