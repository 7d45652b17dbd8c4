package taskfile

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/rollout"
)

// tasksOf reads all tasks. It removes their origins, in which formats differ.
func tasksOf(t *testing.T, path string, o Options) []rollout.Task {
	t.Helper()
	table, err := Read(t.Context(), path, o)
	require.NoError(t, err)
	for i := range table.Tasks {
		table.Tasks[i].Origin = ""
	}
	return table.Tasks
}

// The same rows give the same tasks, and so the same digest of a run, from each format.
func TestFormatsGiveTheSameTasks(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	require.NoError(t, err)
	compared := 0
	for _, jsonl := range files {
		want := tasksOf(t, jsonl, Options{})
		base := strings.TrimSuffix(jsonl, ".jsonl")
		for _, other := range []string{base + ".parquet", base + ".arrows", base} {
			if _, err := os.Stat(other); err != nil {
				continue
			}
			compared++
			t.Run(other, func(t *testing.T) {
				require.Equal(t, shown(want), shown(tasksOf(t, other, Options{})))
				require.Equal(t, shown(want[1:]), shown(tasksOf(t, other, Options{Offset: 1})))
				require.Equal(t, len(want[:1]), len(tasksOf(t, other, Options{Count: 1})))
			})
		}
	}
	require.Equal(t, 10, compared)
}

// shown has the JSON of tasks as text, so that differences can be read.
func shown(tasks []rollout.Task) []map[string]any {
	var out []map[string]any
	for _, t := range tasks {
		one := map[string]any{
			"id": t.ID, "family": t.Family, "index": t.Index, "seed": t.Seed, "messages": t.Messages,
			"truth": string(t.Truth), "meta": string(t.Meta), "row": normalised(t.Row),
		}
		for _, s := range t.Tools {
			one["tool "+s.Name] = s.Description + string(s.Parameters)
		}
		out = append(out, one)
	}
	return out
}

func normalised(row []byte) string {
	return string((&writer{sorted: true}).value(nil, gjson.ParseBytes(row)))
}

// The data sets that people have are understood without any setting.
func TestKnownDataSets(t *testing.T) {
	seven := `"3 + 4 = <<3+4=7>>7\n#### 7"`
	for name, c := range map[string]struct {
		from  Columns
		truth string
		tools []string
	}{
		"verl.parquet":         {Columns{Prompt: "prompt", Truth: "reward_model.ground_truth"}, `"7"`, nil},
		"skyrl.parquet":        {Columns{Prompt: "prompt", Truth: "reward_spec.ground_truth"}, `"7"`, nil},
		"trl_text.parquet":     {Columns{Prompt: "prompt", Truth: "solution"}, seven, nil},
		"trl_messages.parquet": {Columns{Prompt: "messages", Truth: "messages"}, seven, nil},
		"gsm8k":                {Columns{Prompt: "question", Truth: "answer"}, seven, nil},
		"nemo_gym": {Columns{Prompt: "responses_create_params.input", Tools: "responses_create_params.tools", Truth: "expected_answer", ID: "id"},
			seven, []string{"get_weather", "add"}},
		"padding.parquet": {Columns{Prompt: "prompt"}, "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			table, err := Read(t.Context(), "testdata/"+name, Options{})
			require.NoError(t, err)
			require.Equal(t, map[Columns]int{c.from: 2}, table.From)
			task := table.Tasks[0]
			require.Equal(t, c.truth, string(task.Truth))
			require.Equal(t, rollout.RoleUser, task.Messages[len(task.Messages)-1].Role)
			var tools []string
			for _, s := range task.Tools {
				tools = append(tools, s.Name)
			}
			require.Equal(t, c.tools, tools)
		})
	}
}

// Columns of objects have null for a key that only other rows have. Meta does not have it, and
// Row is what pyarrow reads.
func TestPaddingIsRemoved(t *testing.T) {
	task := tasksOf(t, "testdata/padding.parquet", Options{})[1]
	require.Equal(t, `{"extra_info":{"tools_kwargs":{"read":{"create_kwargs":{"n":[1,2]}}}}}`, string(task.Meta))
	require.Equal(t, `{"prompt":[{"role":"user","content":"Read."}],"extra_info":{"tools_kwargs":{"search":null,"read":{"create_kwargs":{"n":[1,2]}}}},"hint":null}`, string(task.Row))
}

func TestEveryType(t *testing.T) {
	for _, name := range []string{"types.parquet", "types.arrow"} {
		tasks := tasksOf(t, "testdata/"+name, Options{})
		require.Equal(t, `{"bool":true,"date":"2026-01-31","decimal":12.5,"fixed":[1.5,2],"float32":0.1,"float64":1e+21,"image":{"path":"a.png"},"int8":1,`+
			`"json":{"a":[null],"b":1},"kind":"x","lists":[[1,2],[]],"map":{"a":1},"prompt":"a","text_bytes":"plain","timestamp":"2026-01-31 12:30:00Z",`+
			`"uint64":18446744073709551615,"zoned":"2026-01-31 12:30:00Z"}`, normalised(tasks[0].Row), name)
		require.Equal(t, `{"bool":false,"decimal":-0.01,"fixed":[3,4],"float64":0,"image":{},"kind":"y","map":{},"prompt":"b","text_bytes":"text",`+
			`"timestamp":"2026-01-31 12:30:00Z","uint64":0,"zoned":"2026-01-31 12:30:00Z"}`,
			normalised(tasks[1].Row), name)
	}
}

func TestSplits(t *testing.T) {
	require.Len(t, tasksOf(t, "testdata/splits", Options{}), 1)
	require.Equal(t, tasksOf(t, "testdata/splits/train", Options{})[0].Row, tasksOf(t, "testdata/splits", Options{})[0].Row)
	require.NotEqual(t, tasksOf(t, "testdata/splits/test", Options{})[0].Row, tasksOf(t, "testdata/splits", Options{})[0].Row)
	_, err := Read(t.Context(), "testdata/no_train", Options{})
	require.EqualError(t, err, "read tasks: testdata/no_train has the splits test, validation: choose one, tasks.path: testdata/no_train/SPLIT")
}

func TestPackedFiles(t *testing.T) {
	text, err := os.ReadFile("testdata/verl.jsonl")
	require.NoError(t, err)
	var gz, zst bytes.Buffer
	g := gzip.NewWriter(&gz)
	z, err := zstd.NewWriter(&zst)
	require.NoError(t, err)
	for _, w := range []io.WriteCloser{g, z} {
		_, err := w.Write(text)
		require.NoError(t, err)
		require.NoError(t, w.Close())
	}
	list := "[" + strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", ",\n") + "]"
	want := tasksOf(t, "testdata/verl.jsonl", Options{})
	for name, content := range map[string]string{"verl.jsonl.gz": gz.String(), "verl.jsonl.zst": zst.String(), "verl.json": list} {
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		require.Equal(t, want, tasksOf(t, path, Options{}), name)
	}
}

// A data set of the hub has several files for each split.
func TestShardsOfTheHub(t *testing.T) {
	dir := t.TempDir()
	for i, rows := range []int{3, 4} {
		writeParquet(t, filepath.Join(dir, fmt.Sprintf("train-%05d-of-00002.parquet", i)), rows, 2)
	}
	writeParquet(t, filepath.Join(dir, "test-00000-of-00001.parquet"), 9, 9)
	require.Len(t, tasksOf(t, dir, Options{}), 7)
	table, err := Read(t.Context(), dir, Options{Offset: 4})
	require.NoError(t, err)
	require.Equal(t, "question 1", table.Tasks[0].Messages[0].Content)
	require.Equal(t, dir+"/train-00001-of-00002.parquet: row 2", table.Tasks[0].Origin)
}

// Row groups before the offset are not read, and rows keep their numbers.
func TestOffsetInParquet(t *testing.T) {
	path := filepath.Join(t.TempDir(), "many.parquet")
	writeParquet(t, path, 10, 3)
	for offset := range 11 {
		table, err := Read(t.Context(), path, Options{Offset: offset, Count: 2})
		require.NoError(t, err)
		require.Len(t, table.Tasks, min(2, 10-offset))
		for i, task := range table.Tasks {
			require.Equal(t, fmt.Sprintf("question %d", offset+i), task.Messages[0].Content)
			require.Equal(t, offset+i, task.Index)
			require.Equal(t, fmt.Sprintf("%s: row %d", path, offset+i+1), task.Origin)
		}
	}
	_, err := Read(t.Context(), path, Options{Columns: Columns{Prompt: "answer", Truth: "none"}})
	require.EqualError(t, err, `tasks.columns.truth: no row has "none"; the columns are answer, prompt`)
	_, err = Read(t.Context(), path, Options{Offset: 4, Columns: Columns{Prompt: "none"}})
	require.ErrorContains(t, err, "many.parquet: row 5: ")
}

// writeParquet writes rows with a prompt and an answer, in groups.
func writeParquet(t testing.TB, path string, rows, group int) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "prompt", Type: arrow.BinaryTypes.String}, {Name: "answer", Type: arrow.BinaryTypes.String}}, nil)
	f, err := os.Create(path)
	require.NoError(t, err)
	w, err := pqarrow.NewFileWriter(schema, f, nil, pqarrow.DefaultWriterProps())
	require.NoError(t, err)
	for from := 0; from < rows; from += group {
		b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
		for i := from; i < min(from+group, rows); i++ {
			b.Field(0).(*array.StringBuilder).Append(fmt.Sprintf("question %d", i))
			b.Field(1).(*array.StringBuilder).Append(fmt.Sprintf("answer %d", i))
		}
		require.NoError(t, w.Write(b.NewRecordBatch()))
	}
	require.NoError(t, w.Close())
}

// BenchmarkRead reports the time and the memory of one row of verl's size.
func BenchmarkRead(b *testing.B) {
	text, err := os.ReadFile("testdata/verl.jsonl")
	require.NoError(b, err)
	path := filepath.Join(b.TempDir(), "verl.jsonl")
	const rows = 20_000
	require.NoError(b, os.WriteFile(path, bytes.Repeat(text, rows/2), 0o600))
	b.ReportAllocs()
	for b.Loop() {
		table, err := Read(b.Context(), path, Options{})
		require.NoError(b, err)
		require.Len(b, table.Tasks, rows)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
}

func TestJoinedFilesWithColumnsInAnotherOrderAreRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "joined.csv")
	require.NoError(t, os.WriteFile(path, []byte("question,answer\na,1\nquestion,answer\nanswer,2\nanswer,question\n3,c\n"), 0o600))
	_, err := Read(t.Context(), path, Options{})
	require.ErrorContains(t, err, "line 5 has the columns of line 1 in another order")
}
