package taskfile

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/task/taskfolder"
)

// archiveColumn returns the column in which a row of Parquet or Arrow can have a task folder, or "".
func (c *Config) archiveColumn() string {
	if c.Terminal {
		return taskfolder.ArchiveColumn
	}
	return ""
}

// unpacked turns a row that holds a task folder as an archive into the row of that folder, with the column `path` as
// its id. Its other columns stay. Any other row is returned as it is.
func (c *Config) unpacked(r rowfile.Row) rowfile.Row {
	if !c.Terminal || r.Kind != rowfile.Columnar {
		return r
	}
	archive := gjson.GetBytes(r.Text, taskfolder.ArchiveColumn)
	if archive.Type != gjson.String {
		return r
	}
	id := gjson.GetBytes(r.Text, "path").String()
	text, err := taskfolder.ArchiveRow(id, base64.NewDecoder(base64.StdEncoding, strings.NewReader(archive.Str)))
	if err != nil {
		return rowfile.Row{Kind: rowfile.BadFolder, At: r.At, Text: fmt.Appendf(nil, "the task %q: %v", id, err)}
	}
	taken := map[string]bool{taskfolder.ArchiveColumn: true}
	for key := range gjson.ParseBytes(text).ForEach {
		taken[key.Str] = true
	}
	text = text[:len(text)-1]
	for key, value := range gjson.ParseBytes(r.Text).ForEach {
		if !taken[key.Str] {
			text = append(text, ","+key.Raw+":"+value.Raw...)
		}
	}
	return rowfile.Row{Kind: rowfile.Folder, At: r.At, Text: append(text, '}')}
}

// explainPacked replaces the error about a missing prompt if the row holds a task folder as an archive, because naming
// another column would not help.
func (r *row) explainPacked(err error) error {
	if !gjson.Get(r.text, taskfolder.ArchiveColumn).Exists() {
		return err
	}
	if r.config.Terminal {
		return r.bad(taskfolder.ArchiveColumn+" has no archive", "give it the bytes of a tar.gz, in a file of Parquet or Arrow")
	}
	return r.bad(taskfolder.ArchiveColumn+" has a packed task folder", "set `env: terminal`")
}
