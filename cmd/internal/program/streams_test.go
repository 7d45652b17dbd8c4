package program

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAMaskedAnswerStopsTheJobOnlyIfTheTaskHasTheSecret(t *testing.T) {
	t.Setenv("DB_PASSWORD", "tangerine")
	for truth, stops := range map[string]bool{`"tangerine"`: true, `"lemon"`: false} {
		r := newRig(t, Config{Command: inBash(t, "ask; echo tangerine"), Variables: []string{"DB_PASSWORD"}}, Job{})
		x := expansion("a", "")
		x.Task.Truth = json.RawMessage(truth)
		_, err := r.end(t.Context(), x)
		require.NoError(t, err)
		assert.Len(t, r.warnings.All(), 1, truth)
		assert.Equal(t, stops, r.warnings.Err() != nil, truth)
	}
}
