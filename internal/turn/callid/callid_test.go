package callid

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/parser"
	"focus/rollout"
)

func calling(ids string) (m rollout.Message) {
	for id := range strings.FieldsSeq(ids) {
		m.ToolCalls = append(m.ToolCalls, rollout.ToolCall{ID: id})
	}
	return m
}

func TestNumber(t *testing.T) {
	for name, c := range map[string]struct{ seed, given, folded, shown, reply, want string }{
		"the first reply":        {reply: "call_0 call_1", want: "call_0 call_1"},
		"an example in the task": {seed: "call_1", reply: "call_0", want: "call_2"},
		"a given turn":           {given: "call_0", reply: "call_0", want: "call_1"},
		"after a fold":           {folded: "call_0", reply: "call_0 call_1", want: "call_1 call_2"},
		"a call of a manager":    {shown: "call_7", reply: "call_0", want: "call_8"},
		"very many calls":        {folded: "call_10000", reply: "call_0", want: "call_10001"},
		"an id of the model":     {folded: "functions.f:0", reply: "functions.f:0", want: "functions.f:0"},
		"an id of a chat API":    {folded: "call_87654321", reply: "call_12345678", want: "call_12345678"},
	} {
		s := rollout.NewState(rollout.Task{}, []rollout.Message{calling(c.seed)}, nil, nil)
		s.Given = []*rollout.Turn{{Reply: new(calling(c.given))}}
		s = s.WithTurn(&rollout.Turn{Reply: new(calling(c.folded))}).Rewritten([]rollout.Message{calling(c.shown)})
		reply := parser.Parsed{Message: calling(c.reply), Action: rollout.Calls{Calls: calling(c.reply).ToolCalls}}
		After(&s).Number(&reply.Message, &reply.Action)
		assert.Equal(t, calling(c.want), reply.Message, name)
		assert.Equal(t, rollout.Calls{Calls: calling(c.want).ToolCalls}, reply.Action, name)
	}
}
