package render_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/policy/policytest"
	"focus/policy/render"
	"focus/rollout"
)

const (
	replyHeader = "<|im_start|>assistant\n"
	callAsText  = `<tool_call>{"name": "calculator", "arguments": {}}</tool_call>`
	// oneCall writes only the first call of a reply.
	oneCall = "{% if m.tool_calls %}<tool_call>{{ m.tool_calls[0].function | tojson }}</tool_call>{% endif %}"
)

// thinker returns a chat whose history shows a reply as given, and whose prompts end with opener. Its tokenizer has one
// token for each byte, and a token for each marker of reasoning.
func thinker(t *testing.T, reply, opener string, o render.Options) *render.Chat {
	t.Helper()
	dir := policytest.Folder()
	var file map[string]any
	require.NoError(t, json.Unmarshal(dir["tokenizer.json"].Data, &file))
	var added []map[string]any
	for i, text := range []string{"<|im_start|>", "<|im_end|>", "<think>", "</think>"} {
		added = append(added, map[string]any{"id": 256 + i, "content": text, "special": i < 2})
	}
	file["added_tokens"] = added
	data, err := json.Marshal(file)
	require.NoError(t, err)
	template := "{{ tools | tojson if tools }}{% for m in messages %}<|im_start|>{{ m.role }}\n{% if m.role == 'assistant' %}" + reply +
		"{% else %}{{ m.content }}{% endif %}<|im_end|>\n{% endfor %}{% if add_generation_prompt %}" + replyHeader + opener + "{% endif %}"
	chat, err := render.LoadFS(fstest.MapFS{"tokenizer.json": {Data: data}, "chat_template.jinja": {Data: []byte(template)}}, o)
	require.NoError(t, err)
	return chat
}

// firstReply returns the first reply of a prompt as text.
func firstReply(chat *render.Chat, prompt rollout.Tokens) string {
	text, _ := chat.Decode(prompt.Slice())
	_, text, _ = strings.Cut(text, replyHeader)
	text, _, _ = strings.Cut(text, "<|im_end|>")
	return text
}

func TestTheHistoryHasTheOpenerThatTheModelSaw(t *testing.T) {
	const (
		content  = "{{ m.content }}"
		thinks   = "Hm.</think>" + callAsText
		switched = "{% if '/no_think' not in messages[0].content %}<think>{% endif %}"
		switchOn = "{% if '/think' in messages[-1].content %}<think>{% endif %}"
	)
	call := rollout.ToolCall{ID: "call_0", Name: "calculator", Arguments: []byte(`{}`)}
	calls := func(calls ...rollout.ToolCall) rollout.Message {
		return rollout.Message{Reasoning: "Hm.", ToolCalls: calls}
	}
	asText := render.Options{Tools: render.ToolsAsText}
	for name, c := range map[string]struct {
		reply, opener, question, sampled string
		options                          render.Options
		parsed                           rollout.Message
		// want is the reply in the next prompt. If it is empty, that prompt must continue the sampled ids.
		want string
	}{
		"tools as text":            {reply: content, opener: "<think>", sampled: thinks, options: asText, parsed: calls(call)},
		"blanks after the opener":  {reply: content, opener: "<think>\n", sampled: thinks, options: asText, parsed: calls(call)},
		"empty reasoning":          {reply: content, opener: "<think>", sampled: "</think>" + callAsText, options: asText, parsed: rollout.Message{ToolCalls: []rollout.ToolCall{call}}},
		"tools in the prompt":      {reply: content, opener: "<think>", sampled: thinks, options: render.Options{Tools: render.ToolsInPrompt}, parsed: calls(call)},
		"too many calls":           {reply: content + oneCall, opener: "<think>", sampled: thinks + callAsText, parsed: calls(call, call)},
		"unreadable arguments":     {reply: content + oneCall, opener: "<think>", sampled: thinks, parsed: calls(rollout.ToolCall{Name: "calculator", Arguments: []byte("x")})},
		"a chunk":                  {reply: content, opener: "<think>", sampled: "Hm.</think>It", parsed: rollout.Message{Content: "Hm.</think>It"}},
		"a chunk in the reasoning": {reply: content, opener: "<think>", sampled: "Hm, if", parsed: rollout.Message{Content: "Hm, if"}},
		"the model opens it":       {reply: content, sampled: "<think>" + thinks, options: asText, parsed: calls(call)},
		"the history opens it":     {reply: "<think>" + content, opener: "<think>", sampled: thinks, options: asText, parsed: calls(call)},
		"a message turns it off":   {reply: content, opener: switched, question: "/no_think", sampled: callAsText, options: asText, parsed: rollout.Message{ToolCalls: []rollout.ToolCall{call}}},
		"a message turns it on":    {reply: content, opener: switchOn, question: "/think", sampled: thinks, options: asText, parsed: calls(call)},
		"a block before each content": {
			reply: "<think>{{ m.reasoning_content }}</think>" + content, opener: "<think>", sampled: thinks, options: asText, parsed: calls(call),
		},
		"the history drops only whole reasoning": {
			reply:  "{{ m.content.split('</think>')[-1] if '<think>' in m.content else m.content }}",
			opener: "<think>", sampled: thinks, options: asText, parsed: calls(call), want: callAsText,
		},
		"a parsed answer": {reply: content, opener: "<think>", sampled: "</think>It is 4.", parsed: rollout.Message{Content: "It is 4."}, want: "It is 4."},
	} {
		t.Run(name, func(t *testing.T) {
			chat := thinker(t, c.reply, c.opener, c.options)
			tools := []rollout.ToolSchema{calculator}
			messages := []rollout.Message{rollout.User("Add. " + c.question)}
			first, err := chat.Prepare(messages, tools)
			require.NoError(t, err)
			reply := c.parsed
			reply.Role, reply.Sampled = rollout.RoleAssistant, chat.Encode(c.sampled+"<|im_end|>")
			turn := rollout.NewTurn(first.Tokens, rollout.Completion{Tokens: reply.Sampled})
			turn.Covers = 2
			messages = append(messages, reply, rollout.User("Go on."))

			next, err := chat.Continue(turn, messages, tools)
			require.NoError(t, err)
			whole, err := chat.Prepare(messages, tools)
			require.NoError(t, err)
			require.Equal(t, whole.Tokens.Slice(), next.Tokens.Slice())
			require.Equal(t, c.want != "", next.Rewrote)
			if c.want != "" {
				require.Equal(t, c.want, firstReply(chat, next.Tokens))
				return
			}
			require.True(t, next.Tokens.HasPrefix(turn.Context), firstReply(chat, next.Tokens))
		})
	}
}

func TestARequestsVariablesDecideOnTheOpener(t *testing.T) {
	chat := thinker(t, "{{ m.content }}", "{% if thinks %}<think>{% endif %}", render.Options{})
	reply := rollout.Message{Role: rollout.RoleAssistant, Content: "Hm", Sampled: chat.Encode("Hm")}
	for _, c := range [][2]string{{"false", "Hm"}, {"true", "<think>Hm"}, {"false", "Hm"}} {
		varied, err := chat.Abilities().WithVariables(map[string]json.RawMessage{"thinks": []byte(c[0])})
		require.NoError(t, err)
		p, err := varied.Prepare([]rollout.Message{rollout.User("Add."), reply, rollout.User("Go on.")}, nil)
		require.NoError(t, err)
		require.Equal(t, c[1], firstReply(chat, p.Tokens))
	}
}

func TestAReplyThatAFoldHasMovedKeepsItsOpener(t *testing.T) {
	const history = "{% if m.reasoning_content %}<think>\n{{ m.reasoning_content }}</think>{% endif %}{{ m.content }}" + oneCall
	chat := thinker(t, history, "{% if messages[-1].role == 'tool' %}<think>\n{% endif %}", render.Options{})
	for name, c := range map[string]struct{ sampled, reasoning, want string }{
		"sampled after a result":       {"Hm. </think>Four.", "Hm.", "<think>\nHm. </think>Four."},
		"with empty reasoning":         {"</think>Four.", "", "Four."},
		"sampled after a user message": {"<think>Hm. </think>Four.", "Hm.", "<think>Hm. </think>Four."},
		"without reasoning":            {" Four.", "", " Four."},
	} {
		t.Run(name, func(t *testing.T) {
			reply := rollout.Message{Role: rollout.RoleAssistant, Reasoning: c.reasoning, Content: "Four.", Sampled: chat.Encode(c.sampled + "<|im_end|>")}
			p, err := chat.Prepare([]rollout.Message{rollout.User("Add."), reply, rollout.User("Go on.")}, nil)
			require.NoError(t, err)
			require.Equal(t, c.want, firstReply(chat, p.Tokens))
			require.Equal(t, strings.Contains(c.want, "<think>"), slices.Contains(p.Tokens.Slice(), chat.Encode("<think>")[0]))
		})
	}
}
