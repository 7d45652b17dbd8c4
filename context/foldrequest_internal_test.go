package contexts

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// renderingAgent has only what a manager needs to render a prompt.
type renderingAgent struct {
	Agent
	policy policy.Policy
}

func (a renderingAgent) Policy() policy.Policy       { return a.policy }
func (a renderingAgent) Abilities() policy.Abilities { return a.policy.Abilities() }

func TestARenderedRequestServesOnlyItsOwnConversation(t *testing.T) {
	a := renderingAgent{policy: scripted.New(scripted.Say("notes"))}
	request := foldRequest{agent: a, system: "Write notes.", user: func(record string) string { return record }}
	first := request.render("the record")
	require.NoError(t, first.err)
	failed := rendered{messages: first.messages, err: errors.New("the server that renders is down")}
	for name, c := range map[string]struct {
		manager  rendered
		messages []rollout.Message
		tools    []rollout.ToolSchema
	}{
		"the same request":     {first, first.messages, nil},
		"another record":       {first, request.messages(nil, "a shorter one"), nil},
		"a further message":    {first, append(request.messages(nil, "the record"), rollout.User("Now.")), nil},
		"a tool":               {first, first.messages, []rollout.ToolSchema{{Name: "store", Parameters: []byte(`{"type":"object"}`)}}},
		"after a failed trial": {failed, first.messages, nil},
	} {
		t.Run(name, func(t *testing.T) {
			want, err := a.policy.Prepare(c.messages, c.tools)
			require.NoError(t, err)
			got, err := c.manager.Prepare(rollout.NewState(rollout.Task{}, c.messages, nil, nil), a, c.tools)
			require.NoError(t, err)
			assert.Equal(t, want.Tokens.Slice(), got.Tokens.Slice())
		})
	}
}
