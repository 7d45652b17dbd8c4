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
