package gateway

import (
	"maps"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	threadTools = []obj{{"name": "f", "input_schema": obj{"type": "object"}}}
	newThread   = obj{"type": "create"}
)

func threadAfter(id string) obj { return obj{"type": "continue", "previous_message_id": id} }

// playRunner plays three turns as the tool runner of anthropic 2.25.0 does, with a thread or with the whole history.
func (r *rig) playRunner(s *Session, threaded bool) {
	history := []any{user("go")}
	request := obj{"system": "Count.", "tools": threadTools, "messages": history}
	if threaded {
		request["thread"] = newThread
	}
	for _, text := range []string{"<think>\nhm\n</think>\nI add." + call(`{"a":1}`), call(`{"a":2}`), "done"} {
		r.willSay(text)
		reply := r.answer(s, "/v1/messages", request)
		id := reply.Get(`content.#(type=="tool_use").id`).Str
		result := obj{"role": "user", "content": []obj{{"type": "tool_result", "tool_use_id": id, "content": "ok"}}}
		history = append(history, obj{"role": "assistant", "content": reply.Get("content").Value()}, result)
		request["messages"] = history
		if threaded {
			request = obj{"thread": threadAfter(reply.Get("id").Str), "messages": []any{result}}
		}
	}
}

func TestAThreadGivesTheRowOfItsWholeHistory(t *testing.T) {
	whole := open(t)
	whole.playRunner(whole.session, false)
	want := whole.end()
	r := open(t)
	r.playRunner(r.session, true)
	got := r.end()
	require.Equal(t, []row{mainRow(3)}, got.rows())
	require.Equal(t, want.samples[0].TokenIDs, got.samples[0].TokenIDs)
	require.Equal(t, want.Counts, got.Counts)
}

func TestABranchContinuesTheThreadOfItsReplay(t *testing.T) {
	r := open(t)
	run := func(s *Session) { r.playRunner(s, true) }
	parent, record := r.playAt("0", Past{}, run)
	branch, _ := r.playAt("1", pastOf(parent, record, 2), run)
	require.EqualValues(t, 3+1, r.policy.Calls())
	require.Len(t, rowsOfBranch(t, parent, branch, 2), 1)
}

func TestAThreadThatCannotGoOnIsRefused(t *testing.T) {
	for _, c := range []struct {
		name        string
		first, next obj
		want        string
	}{
		{"the reply is in no thread", obj{"thread": nil}, nil, "no reply in a thread"},
		{"an unknown id", nil, obj{"thread": threadAfter("msg_1")}, "no reply in a thread"},
		{"a system prompt", nil, obj{"system": "Count."}, "leave them out"},
		{"tools", nil, obj{"tools": threadTools}, "leave them out"},
		{"no message", nil, obj{"messages": []any{}}, "without a new message"},
		{"no object", nil, obj{"thread": true}, "must be an object"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.willSay("hello")
			first := obj{"thread": newThread, "messages": []any{user("go")}}
			maps.Copy(first, c.first)
			next := obj{"thread": threadAfter(r.answer(r.session, "/v1/messages", first).Get("id").Str), "messages": []any{user("on")}}
			maps.Copy(next, c.next)
			status, answer := post(t.Context(), r.session, "/v1/messages", next)
			require.Equal(t, http.StatusBadRequest, status)
			require.Contains(t, answer, c.want)
			require.Equal(t, 1, r.endRefused().Counts["refused.thread"])
		})
	}
}
