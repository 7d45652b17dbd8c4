package dataset

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestDeepJSONIsStoredAsText(t *testing.T) {
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	for text, want := range map[string]string{
		nested(maxDepth):           nested(maxDepth),
		`"\"` + nested(2000) + `"`: `"\"` + nested(2000) + `"`,
		nested(20000):              `{"too_deep":"` + nested(20000) + `"}`,
	} {
		parts, _, err := rewards([]rollout.Part{{Extra: json.RawMessage(text)}})
		require.NoError(t, err)
		require.Equal(t, want, string(parts[0].Extra))
		task, err := taskInfo(rollout.Task{Meta: json.RawMessage(text)})
		require.NoError(t, err)
		require.Equal(t, want, string(task.Meta))
	}
}
