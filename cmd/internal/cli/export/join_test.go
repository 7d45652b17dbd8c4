package export

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/rollout"
)

// The chat template gets the exported messages as they are, and must give the ids of the prompt that focus has sent.
func TestTheTemplateOfTheRunTakesTheExportedMessages(t *testing.T) {
	task, notes := rollout.User("task"), rollout.User("notes")
	reply := rollout.Assistant("a")
	call := rollout.ToolCall{ID: "call_0", Name: "read", Arguments: []byte("{}")}
	messages := []rollout.Message{
		task, notes, rollout.User("request"),
		{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, rollout.ToolResult(call, "page"), notes,
		reply, task, notes, reply, task, notes,
	}
	for _, c := range []struct {
		name, refusedAfter    string
		promptLen, rejectedAt int
	}{
		{"no limit", "[]", 6, 9},
		{"two user messages", "['user']", 4, 6},
		{"also a user message after a result", "['user', 'tool']", 3, 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := policytest.Folder()
			dir["chat_template.jinja"] = &fstest.MapFile{Data: []byte("{% for m in messages %}" +
				"{% if m.role == 'user' and not loop.first and loop.previtem.role in " + c.refusedAfter + " %}{{ raise_exception('refused') }}{% endif %}" +
				"<|im_start|>{{ m.role }}\n{{ m.content }}" +
				"{% for c in m.tool_calls or [] %}{% set f = c.function or c %}{{ f.name }}{{ f.arguments | tojson }}{% endfor %}<|im_end|>{% endfor %}")}
			chat, err := render.LoadFS(dir, render.Options{})
			require.NoError(t, err)
			template, err := render.LoadTemplate(dir, render.Options{})
			require.NoError(t, err)
			sent, err := chat.Prepare(messages, nil)
			require.NoError(t, err)
			stored, err := marshal(messages)
			require.NoError(t, err)
			row := &dataset.Sample{Messages: stored}
			e := example{Sample: row, messages: messages, promptLen: 6, pair: preference{rejectedAt: 9}}
			e, err = e.withUserJoinedTo(chat.Abilities().Description.JoinsUserTo)
			require.NoError(t, err)
			got, err := template.RenderJSON(e.Messages, nil, true)
			require.NoError(t, err)
			require.Equal(t, sent.Tokens.Slice(), got.IDs, got.Text)
			require.Equal(t, stored, row.Messages, "other examples share the row")
			require.Equal(t, []int{c.promptLen, c.rejectedAt}, []int{e.promptLen, e.pair.rejectedAt})
		})
	}
}
