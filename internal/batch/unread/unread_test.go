package unread

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

func TestReadable(t *testing.T) {
	var tools []rollout.ToolSchema
	for _, name := range []string{"search", "add", "python", "read", "answer"} {
		tools = append(tools, rollout.ToolSchema{Name: name})
	}
	tried := []rollout.Attempt{{Status: rollout.ParseMalformed}}
	for name, c := range map[string]struct {
		status   rollout.ParseStatus
		text     string
		attempts []rollout.Attempt
		finish   rollout.Finish
		tag      rollout.Tag
		// calls, ok and dialect are the expected results.
		calls, ok bool
		dialect   string
	}{
		"read":                       {status: rollout.ParseOK, calls: true, ok: true},
		"malformed":                  {status: rollout.ParseMalformed, attempts: tried, calls: true},
		"another dialect's":          {status: rollout.ParseMalformed, attempts: tried, text: "<tool_call>\n<function=search>\n</function>\n</tool_call>", calls: true, dialect: "qwen3_xml"},
		"ends inside a call":         {status: rollout.ParseTruncated, attempts: tried, calls: true},
		"ends inside its reasoning":  {status: rollout.ParseTruncated, text: "<think>I could search(1)"},
		"cut at the cap":             {status: rollout.ParseTruncated, attempts: tried, finish: rollout.FinishLength},
		"a fold":                     {status: rollout.ParseMalformed, attempts: tried, tag: rollout.TagFold},
		"an answer":                  {text: "I will search for it and add 2. The address (home) is known."},
		"an answer with code":        {text: "```python\nprint(1)\n```"},
		"an answer with a method":    {text: "open(f).read()"},
		"an answer between tags":     {text: "<answer>4</answer>"},
		"an answer about a function": {text: "To add, I say add(1, 2)"},
		"Mistral's":                  {text: `[TOOL_CALLS]search[ARGS]{"q": "x"}`, calls: true, dialect: "mistral_new"},
		"JSON":                       {text: `{"name": "add", "arguments": {}}`, calls: true, dialect: "llama3_json"},
		"Python":                     {text: "[add(x=1)]", calls: true, dialect: "pythonic"},
		"gpt-oss":                    {text: "<|channel|>commentary to=functions.search <|constrain|>json<|message|>{}", calls: true, dialect: "harmony"},
		"an unknown tool":            {text: `[TOOL_CALLS]remove[ARGS]{"q": "search"}`},
		"nothing":                    {},
	} {
		t.Run(name, func(t *testing.T) {
			turn := rollout.NewTurn(rollout.Tokens{}, rollout.Completion{Tokens: append(scripted.Encode(c.text), scripted.IMEnd), Finish: cmp.Or(c.finish, rollout.FinishStop)})
			turn.Status, turn.Tag, turn.Attempts = cmp.Or(c.status, rollout.ParseNone), cmp.Or(c.tag, rollout.TagTask), c.attempts
			turn.Transition = &rollout.Transition{Action: rollout.Invalid{}}
			if turn.Status == rollout.ParseNone {
				turn.Transition.Action = rollout.Text{Content: c.text}
			}
			calls, ok, dialect := Check(turn, scripted.New(nil).Decode, tools)
			require.Equal(t, []any{c.calls, c.ok, c.dialect}, []any{calls, ok, dialect})
		})
	}
}
