package taskfile

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	parquetfile "github.com/apache/arrow-go/v18/parquet/file"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func opened(t *testing.T, content string, c Config) *Set {
	t.Helper()
	c.Paths = []string{taskFile(t, content)}
	set, err := Open(t.Context(), c)
	require.NoError(t, err, "%.500q", content)
	t.Cleanup(func() { require.NoError(t, set.Close()) })
	return set
}

func TestFingerprint(t *testing.T) {
	of := func(content string) string { return opened(t, content, Config{}).Fingerprint() }
	want := of("prompt\na\nb\n")
	require.Equal(t, want, of(`[{"prompt": "a"}, {"prompt": "b"}]`))
	for _, other := range []string{"prompt\nb\na\n", "prompt\na\nc\n", "prompt\na\n"} {
		require.NotEqual(t, want, of(other), other)
	}
}

// A set that does not fit in memory is read in any order, even after its file is gone.
func TestLargeSet(t *testing.T) {
	slowtest.Mark(t)
	var b strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&b, `{"id": %d, "prompt": "a", "x": "%s"}`+"\n", i, strings.Repeat("x", i/surveyRows*20_000))
	}
	set := opened(t, b.String()+`{"prompt": "[INST]", "tools": [{"name": "f"}]}`, Config{})
	require.NoError(t, os.Remove(set.config.Paths[0]))
	require.True(t, set.HasTools())
	for _, i := range []int{1999, 0, 1900, 1901, 1100, 1998} {
		task, err := set.Task(i)
		require.NoError(t, err)
		require.EqualValues(t, fmt.Sprint(i), task.ID)
	}
	require.Empty(t, set.Notes())
	_, err := set.Task(2000)
	require.NoError(t, err)
	require.Len(t, set.Notes(), 1)
}

func TestBadRowLeavesTheOthers(t *testing.T) {
	const good = "\n" + `{"prompt": "good"}`
	for _, c := range []struct{ name, content, want string }{
		{"no JSON", `{"prompt": "a", "n": 1 2}` + good, ":1: not JSON"},
		{"too deep", `{"x": ` + strings.Repeat("[", 100_000) + good, ":1: lists and objects are nested more than 512"},
		{"a picture", `{"prompt": "a", "images": [{"bytes": null}]}` + good, ":1: images: the bytes are not a picture"},
		{"several turns", `{"question": [[], []]}` + good, ":1: question has 2 turns"},
		{"an empty prompt", "prompt,answer\n,1\ngood,2\n", ":2: prompt is empty"},
		{"a cell too many", "prompt,answer\na, b,1\ngood,2\n", "this row has 3"},
		{"a cell too few", "prompt,answer\na\ngood,2\n", "this row has 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			set := opened(t, c.content, Config{})
			_, err := set.Task(0)
			require.ErrorAs(t, err, new(*RowError))
			require.ErrorContains(t, err, c.want)
			task, err := set.Task(1)
			require.NoError(t, err)
			require.Equal(t, "good", task.Messages[0].Content)
		})
	}
}

func TestAmbiguousTables(t *testing.T) {
	for _, c := range []struct{ name, content, want string }{
		{"JSON after a comment", "# tasks\n{\"prompt\": \"a\", \"answer\": 1}", "JSON begins in line 2"},
		{"an open quote", "prompt,answer\na,\"1\nb,2\n", "line 2: cell 2 begins with a quote"},
		{"a column twice", "prompt,answer,answer\na,1,2\n", `the column "answer" twice`},
		{"two spellings", "prompt,Answer,ANSWER\na,1,2\n", "differ only in their spelling"},
		{"two encodings", "prompt\né\n\xE9\n", "line 3 is not UTF-8"},
		{"a header in Windows-1252", "r\xE9ponse;prompt\r\n1;a\r\n", "line 1 is not UTF-8"},
		{"Windows-1252 far below the header", "prompt\n" + strings.Repeat("a long question\n", 20_000) + "\xE9\n", "line 20002 is not UTF-8"},
		{"UTF-16 without a byte order mark", "p\x00r\x00o\x00m\x00p\x00t\x00\n\x00", "not UTF-8"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Open(t.Context(), Config{Paths: []string{taskFile(t, c.content)}})
			require.ErrorContains(t, err, c.want)
		})
	}
}

// A column that lacks a page must not go on with the values of the next row group.
func TestDamagedPage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "whole.parquet")
	writeParquet(t, path, 9, 3)
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	p, err := parquetfile.NewParquetReader(bytes.NewReader(whole))
	require.NoError(t, err)
	for n := range 6 {
		chunk, err := p.MetaData().RowGroup(n / 2).ColumnChunk(n % 2)
		require.NoError(t, err)
		damaged := bytes.Clone(whole)
		clear(damaged[chunk.DataPageOffset():][:16])
		_, err = Open(t.Context(), Config{Paths: []string{path, taskFile(t, string(damaged))}})
		require.ErrorContains(t, err, fmt.Sprintf("sums.jsonl: row group %d of 3: the file is damaged", n/2+1))
		require.NotErrorAs(t, err, new(*RowError))
	}
}
