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

func TestInfinityIsNamed(t *testing.T) {
	const before = `{"prompt": "To Infinity", "missing": NaN, "word": "Infinity", "bounds": `
	withNull := opened(t, before+`{"low": [null]}}`, Config{})
	assert.Empty(t, withNull.Infinities())
	for _, number := range []string{"Infinity", "-Infinity"} {
		set := opened(t, before+`{"low": [`+number+`]}}`, Config{})
		require.Len(t, set.Infinities(), 1)
		assert.Contains(t, set.Infinities()[0], "1: Infinity in the column bounds is read as null")
		assert.Equal(t, withNull.Fingerprint(), set.Fingerprint())
	}
}

func TestInfinityInArrowIsNamed(t *testing.T) {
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
	require.Len(t, set.Infinities(), 1)
	assert.Contains(t, set.Infinities()[0], "the column cost")
	assert.Equal(t, firstTask(t, opened(t, `{"prompt": "Go", "cost": null}`, Config{})).ID, firstTask(t, set).ID)
}
