package taskfile

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestInfinityStaysANumber(t *testing.T) {
	set := opened(t, `{"prompt": "To Infinity", "missing": NaN, "word": "Infinity", "bounds": [-Infinity, Infinity]}`, Config{})
	assert.Contains(t, string(firstTask(t, set).Row), `"missing":null,"word":"Infinity","bounds":[-1e999,1e999]`)
	shown := firstTask(t, opened(t, `{"limit": -Infinity}`, withPrompt("Stay above {limit}")))
	assert.Equal(t, "Stay above -inf", shown.Messages[0].Content)
}

// The state of a training has this fingerprint, which release 0.8.0 has computed.
func TestInfinityKeepsItsFingerprint(t *testing.T) {
	set := opened(t, `{"prompt":"hi","answer":"1","cap":Infinity}`, Config{})
	assert.Equal(t, "db0ef37c72a193e0", set.Fingerprint())
}

func TestInfinityInArrowKeepsItsSign(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "prompt", Type: arrow.BinaryTypes.String}, {Name: "cost", Type: arrow.PrimitiveTypes.Float64},
	}, nil)
	record, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(`[{"prompt": "Go", "cost": "-Inf"}]`))
	require.NoError(t, err)
	var file strings.Builder
	w := ipc.NewWriter(&file, ipc.WithSchema(schema))
	require.NoError(t, w.Write(record))
	require.NoError(t, w.Close())

	set := opened(t, file.String(), Config{})
	same := opened(t, `{"prompt": "Go", "cost": -Infinity}`, Config{})
	assert.Equal(t, same.Fingerprint(), set.Fingerprint())
	assert.Equal(t, firstTask(t, same).Row, firstTask(t, set).Row)
}
