package taskfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestRowsAreFoundInEveryLayout(t *testing.T) {
	const list, both = `[{"input": "a", "target": "1"}, {"input": "b", "target": "2"}]`, `a="1" b="2"`
	header := Config{Header: []string{"question", "answer"}}
	long := "question\tanswer\n" + strings.Repeat(strings.Repeat("a", 1000)+"\t1\n", 300)
	for _, c := range []struct {
		name   string
		file   string
		config Config
		// tasks is empty if the file is refused. message is a part of the error or of the notes.
		tasks, message string
	}{
		{"under a key", `{"tags": [{"x": 1}], "examples": ` + list + `}`, Config{}, both, "tasks.split: examples"},
		{"in several lines", `{"n": 2, "data": [` + "\n" + list[1:] + "\n}", Config{Split: "data"}, both, ""},
		{"splits", `{"test": [{"input": "c"}], "train": ` + list + `}`, Config{}, both, "train"},
		{"no train", `{"test": ` + list + `, "dev": ` + list + `}`, Config{}, "", "test, dev: name the one"},
		{"no such split", `{"test": ` + list + `}`, Config{Split: "dev"}, "", `no list "dev"`},
		{"split of a table", "question\na\n", Config{Split: "dev"}, "", "no such parts"},
		{"by name", `{"x": {"input": "a", "target": "1"}, "y": {"input": "b", "target": "2"}}`, Config{}, both, "each of its values"},
		{"a row with shots", `{"prompt": "q", "answer": 3, "shots": ` + list + `}`, Config{}, "q=3", "one task"},
		{"no header", "a?\t1\nb, c, d\t2\n", Config{}, "", `no header: line 1 has 2 cells, separated by "\t"`},
		{"header named", "a, b\t1\nb, c\t2\n", header, `a, b="1" b, c="2"`, ""},
		{"header of commas", "\"a; x\",1\nb,2\n", header, `a; x="1" b="2"`, ""},
		{"header twice", "question;answer\na;1\nb;2\n", header, both, ""},
		{"one column", "a, b\nc, d\n", Config{Header: []string{"prompt"}}, "a, b= c, d=", ""},
		{"quotes that join", "question\tanswer\n\"a\t1\nb\"\t2\n", Config{}, `"a="1" b"="2"`, "plain characters"},
		{"quoted word", "question\tanswer\n\"a\"\t1\n\"b\" c\t2\n", Config{}, `"a"="1" "b" c="2"`, "line 3"},
		{"quoted cells", "question\tanswer\n\"a\nb\"\t1\n\"\"\"c\"\"\"\t2\n", Config{}, "a\nb=\"1\" \"c\"=\"2\"", ""},
		{"quotes on", "question\tanswer\n\"a\t1\nb\"\t2\n", Config{Quotes: new(true)}, "a\t1\nb=\"2\"", ""},
		{"quotes off", "question,answer\n\"a\" b,1\n", Config{Quotes: new(false)}, `"a" b="1"`, ""},
		{"a late join", long + "\"a\t1\nb\"\t2\n", Config{}, "", "joins lines 302 to 303"},
		{"comma of two ways", "question;answer\na;1\nb;1,250\n", Config{}, `a="1" b="1,250"`, `line 3: in a file with semicolons, the truth "1,250" can be read in two ways`},
		{"point of two ways", "question;answer\na;-1.000 €\n", Config{}, `a="-1.000 €"`, "two ways"},
		{"decimal comma", "question;answer\na;0,125\n", Config{}, `a="0,125"`, "decimal comma"},
		{"accountants", "question,answer\na,(7)\n", Config{}, `a="(7)"`, "positive"},
		{"row of sums", "question,answer\na,7\nTotal,7\n", Config{}, `a="7" Total="7"`, "line 3: the prompt"},
		{"clear numbers", "question;answer\na;0.125\nb;1.25\n", Config{}, `a="0.125" b="1.25"`, ""},
		{"numbers confirmed", "question;answer\na;3.142\n", Config{JSONColumns: []string{"answer"}}, `a=3.142`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.config.Paths = []string{filepath.Join(t.TempDir(), "tasks")}
			require.NoError(t, os.WriteFile(c.config.Paths[0], []byte(c.file), 0o600))
			set, err := Open(t.Context(), c.config)
			if c.tasks == "" {
				require.ErrorContains(t, err, c.message)
				return
			}
			require.NoError(t, err)
			var tasks []string
			for i := range set.Len() {
				task, err := set.Task(i)
				require.NoError(t, err)
				tasks = append(tasks, task.Messages[0].Content+"="+string(task.Truth))
			}
			require.Equal(t, c.tasks, strings.Join(tasks, " "))
			require.Len(t, set.Notes(), min(1, len(c.message)))
			require.Contains(t, strings.Join(set.Notes(), ""), c.message)
			require.NoError(t, set.Close())
		})
	}
}

func TestALongRowOfParquetIsRefused(t *testing.T) {
	slowtest.Mark(t)
	long := strings.Repeat("a", 65<<20)
	for _, c := range []struct {
		name  string
		cells []string
		want  string
	}{
		{"by the size of its page", []string{long}, `column "prompt": a row is`},
		{"among short rows", []string{"a", "b", long}, "row 3 is"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "prompt", Type: arrow.BinaryTypes.String}}, nil))
			b.Field(0).(*array.StringBuilder).AppendValues(c.cells, nil)
			f, err := os.Create(filepath.Join(t.TempDir(), "long.parquet"))
			require.NoError(t, err)
			w, err := pqarrow.NewFileWriter(b.Schema(), f, nil, pqarrow.DefaultWriterProps())
			require.NoError(t, err)
			require.NoError(t, w.Write(b.NewRecordBatch()))
			require.NoError(t, w.Close())
			_, err = Read(t.Context(), f.Name(), Options{})
			require.ErrorContains(t, err, "long.parquet: row group 1 of 1: "+c.want+" longer than 64 MiB")
		})
	}
}
