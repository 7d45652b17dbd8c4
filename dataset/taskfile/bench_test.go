package taskfile

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// BenchmarkOpen reports what one row costs before a job starts. BenchmarkRead makes the tasks of
// the same rows. FOCUS_BENCH_TASKS can name another data set.
func BenchmarkOpen(b *testing.B) {
	path, rows := os.Getenv("FOCUS_BENCH_TASKS"), 0
	if path == "" {
		text, err := os.ReadFile("testdata/verl.jsonl")
		require.NoError(b, err)
		path = taskFile(b, string(bytes.Repeat(text, 100_000)))
	}
	b.ReportAllocs()
	for b.Loop() {
		set, err := Open(b.Context(), Config{Paths: []string{path}})
		require.NoError(b, err)
		rows += set.Len()
		require.NoError(b, set.Close())
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(rows), "ns/row")
}
