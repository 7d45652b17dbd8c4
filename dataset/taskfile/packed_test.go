package taskfile

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"testing"
	"testing/fstest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

// packedRows returns a Parquet file with a good archive, a bad one, and none.
func packedRows(t *testing.T) string {
	var archive bytes.Buffer
	z := gzip.NewWriter(&archive)
	w := tar.NewWriter(z)
	require.NoError(t, w.AddFS(fstest.MapFS{"task.toml": {}, "instruction.md": {Data: []byte("Write a.")}}))
	require.NoError(t, w.Close())
	require.NoError(t, z.Close())

	schema := arrow.NewSchema([]arrow.Field{
		{Name: "path", Type: arrow.BinaryTypes.String},
		{Name: "prompt", Type: arrow.BinaryTypes.String, Nullable: true},
		{Name: "task_binary", Type: arrow.BinaryTypes.Binary, Nullable: true},
	}, nil)
	rows := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	rows.Field(0).(*array.StringBuilder).AppendValues([]string{"set/a", "set/b", "set/c"}, nil)
	rows.Field(1).AppendNulls(3)
	rows.Field(2).(*array.BinaryBuilder).AppendValues([][]byte{archive.Bytes(), []byte("text"), nil}, []bool{true, true, false})
	var file bytes.Buffer
	table := array.NewTableFromRecords(schema, []arrow.RecordBatch{rows.NewRecordBatch()})
	require.NoError(t, pqarrow.WriteTable(table, &file, 10, nil, pqarrow.DefaultWriterProps()))
	return file.String()
}

func TestPackedRowsAreTaskFolders(t *testing.T) {
	file := packedRows(t)
	set := opened(t, file, Config{Terminal: true})
	task, err := set.Task(0)
	require.NoError(t, err)
	assert.EqualValues(t, "set/a", task.ID)
	assert.Equal(t, "Write a.", task.Messages[0].Content)
	assert.JSONEq(t, `{"path": "set/a"}`, string(task.Meta))
	assert.Equal(t, `["instruction.md","task.toml"]`, gjson.GetBytes(task.Row, "task_folder.#.path").Raw)

	_, err = set.Task(1)
	assert.ErrorContains(t, err, `row 2: the task "set/b": task_binary: it is no whole tar`)
	_, err = set.Task(2)
	assert.ErrorContains(t, err, "row 3: task_binary has no archive")
	_, err = opened(t, file, Config{}).Task(0)
	assert.ErrorContains(t, err, "set `env: terminal`")
}
