package reward

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/client/chatapi"
	"focus/rollout"
)

func TestAServiceAndAJudgeGetTheOutputOfAProgram(t *testing.T) {
	for _, c := range []struct {
		name           string
		output         *string
		service, judge any
	}{
		{name: "no program"},
		{name: "an answer", output: new("42\n"), service: "42\n", judge: "42"},
		{name: "the reply again", output: new("done\n"), service: "done\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := Sample{Output: c.output, Completion: []rollout.Message{{Role: rollout.RoleAssistant, Content: "done"}}}
			body, err := json.Marshal(requestOf([]Sample{s}))
			require.NoError(t, err)
			assert.Equal(t, c.service, gjson.GetBytes(body, "samples.0.output").Value())
			episode, err := modelJudge{}.episode(s)
			require.NoError(t, err)
			assert.Equal(t, c.judge, gjson.Get(episode.Write(chatapi.Cut{}), "output").Value())
		})
	}
}
