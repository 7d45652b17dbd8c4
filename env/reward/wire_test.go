package reward

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/rollout"
)

func TestAServiceGetsNotesAgentsAndTheChosenText(t *testing.T) {
	plain := Sample{Text: "all", Completion: []rollout.Message{rollout.Assistant("4")}}
	full := plain
	full.Notes, full.TurnAgents = []string{"n"}, []string{"a"}
	full.Chosen = new("chosen")
	body, err := json.Marshal(requestOf([]Sample{plain, full}))
	require.NoError(t, err)
	assert.JSONEq(t, `[{"text": "all", "reply": "4"}, {"text": "chosen", "reply": "chosen", "notes": ["n"], "turn_agents": ["a"]}]`,
		gjson.GetBytes(body, "samples.#.{text,reply,notes,turn_agents}").Raw)
}

func TestAServiceGetsCallsAsAChatAPIHasThem(t *testing.T) {
	reply := rollout.Assistant("")
	reply.ToolCalls = []rollout.ToolCall{{ID: "1", Name: "look", Arguments: []byte(`{"page": 2}`)}}
	body, err := json.Marshal(requestOf([]Sample{{Completion: []rollout.Message{reply}}}))
	require.NoError(t, err)
	assert.JSONEq(t, `[{"id": "1", "type": "function", "function": {"name": "look", "arguments": {"page": 2}}}]`,
		gjson.GetBytes(body, "samples.0.completion.0.tool_calls").Raw)
}
