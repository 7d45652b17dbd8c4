package taskfile

import (
	"path/filepath"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/rowfile"
)

// emptyCells returns the value of [rollout.Original].Empty for the row, which is one of f.
func (r *row) emptyCells(f file) (names []string) {
	if r.kind != rowfile.Columnar && r.kind != rowfile.Cells && !isTableFromPython(f.path) {
		return nil
	}
	for _, m := range r.written {
		if m.value.Type == gjson.Null || isBlank(r.kind, m.value.Raw) {
			names = append(names, strings.Clone(m.name)) // without the memory of the row
		}
	}
	return names
}

// isTableFromPython reports whether the Python package has written a file from a data frame or a Dataset with empty cells.
func isTableFromPython(path string) bool {
	return strings.HasSuffix(path, ".table.jsonl") && rowsFromPython.MatchString(filepath.Base(path))
}
