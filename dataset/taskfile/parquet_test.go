package taskfile

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// The answers are in the dictionary page, and each prompt has a data page of its own.
func TestPageChecksums(t *testing.T) {
	whole, err := os.ReadFile("testdata/checksums.parquet")
	require.NoError(t, err)
	require.Equal(t, 2, opened(t, string(whole), Config{}).Len())
	for _, c := range []struct{ value, place string }{
		{"first", `"prompt": page 1`},
		{"second", `"prompt": page 2`},
		{"007", `"answer": page 1`},
	} {
		t.Run(c.value, func(t *testing.T) {
			damaged := bytes.Clone(whole)
			damaged[bytes.Index(whole, []byte(c.value))]++
			_, err := Open(t.Context(), Config{Paths: []string{taskFile(t, string(damaged))}})
			require.ErrorContains(t, err, c.place+" does not match its checksum")
		})
	}
}

// pyarrow puts up to 1,024 values in one page, however long they are.
func TestLargePage(t *testing.T) {
	slowtest.Mark(t)
	var rows []string
	for _, letter := range "abcde" {
		rows = append(rows, `{"prompt": "`+strings.Repeat(string(letter), 13<<20)+`"}`)
	}
	file := columnarFormats(t, []string{"prompt"}, "["+strings.Join(rows, ",")+"]")["Parquet"]
	require.Equal(t, 5, opened(t, file, Config{}).Len())
}
