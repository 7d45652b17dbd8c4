package chatapi_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/chatapi"
	"focus/rollout"
)

func TestACallWithoutArgumentsIsShownWithout(t *testing.T) {
	calls := []rollout.ToolCall{{Name: "look"}, {Name: "go", Arguments: []byte(`{"to":1}`)}}
	require.Equal(t, "hi\nlook()\ngo({\"to\":1})", chatapi.InWords(rollout.Message{Content: "hi", ToolCalls: calls}))
}
