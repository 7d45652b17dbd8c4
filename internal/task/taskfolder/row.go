package taskfolder

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/BurntSushi/toml"

	"focus/internal/text/textfile"
	"focus/internal/text/yamltext"
)

// canary matches the comments at the top of an instruction that mark it for filters of training data. Harbor
// hides them from the model too: see strip_canary in harbor/models/task/task.py of Harbor 0.32.0.
var canary = regexp.MustCompile(`(?i)\A([ \t]*(<!--.*canary.*-->|#.*canary.*)[ \t]*(\n|\z))*([ \t]*\n)*`)

// row has the columns before [Column].
type row struct {
	ID     string `json:"id,omitempty"`
	Prompt string `json:"prompt"`
	// Difficulty and Category are there to group results by.
	Difficulty string `json:"difficulty,omitempty"`
	Category   string `json:"category,omitempty"`
}

// Row returns the row of a task folder, as JSON.
func Row(dir string) ([]byte, error) { return AppendRow(nil, dir) }

// AppendRow is [Row] for a caller who wants no second copy.
func AppendRow(dst []byte, dir string) ([]byte, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	folder, err := openFolder(abs)
	if err != nil {
		return nil, err
	}
	entries, err := pack(folder)
	if err != nil {
		return nil, err
	}
	return appendRow(dst, filepath.Base(abs), entries)
}

func appendRow(dst []byte, id string, entries []file) ([]byte, error) {
	r := row{ID: id}
	files, err := checkedTree(entries)
	if err != nil {
		return nil, err
	}
	for _, f := range entries {
		// A link that a .harborignore leaves out, as in tests/.venv, does no harm.
		if f.link == "" || files[f.path] == nil {
			continue
		}
		if err := checkLink(f); err != nil {
			return nil, err
		}
	}
	var metadata map[string]any
	metadata, r.Prompt, err = describe(files)
	if err != nil {
		return nil, err
	}
	r.Difficulty, _ = metadata["difficulty"].(string)
	r.Category, _ = metadata["category"].(string)
	head, _ := json.Marshal(r) // it has only texts
	start := len(dst)
	dst = append(dst, head[:len(head)-len("}")]...)
	dst, err = appendColumn(append(dst, `,"`+Column+`":`...), entries)
	if err != nil {
		return nil, err
	}
	if len(dst)-start > largeRow {
		dst = r.appendMissing(dst)
	}
	return append(dst, '}'), nil
}

// largeRow is the size from which a second copy of a row matters.
const largeRow = 1 << 20

// appendMissing appends null for the columns that other folders may have. A set of tasks would otherwise add them
// to a copy of the row.
func (r row) appendMissing(dst []byte) []byte {
	if r.Difficulty == "" {
		dst = append(dst, `,"difficulty":null`...)
	}
	if r.Category == "" {
		dst = append(dst, `,"category":null`...)
	}
	return dst
}

// describe returns the metadata and the instruction of a task. A folder with both formats is Harbor's.
func describe(files fs.FS) (metadata map[string]any, instruction string, err error) {
	switch {
	case Has(files, HarborFile):
		return describeHarbor(files)
	case Has(files, TerminalBenchFile):
		return describeTerminalBench(files)
	}
	return nil, "", fmt.Errorf("there is neither %s nor %s", HarborFile, TerminalBenchFile)
}

func describeHarbor(files fs.FS) (metadata map[string]any, instruction string, err error) {
	text, err := Text(files, HarborFile)
	if err != nil {
		return nil, "", err
	}
	var task struct {
		Metadata map[string]any
		Steps    []any
	}
	if _, err := toml.Decode(text, &task); err != nil {
		return nil, "", fmt.Errorf("%s: %w", HarborFile, err)
	}
	if len(task.Steps) > 0 {
		return nil, "", errors.New(HarborFile + ": focus does not support a task with several steps")
	}
	instruction, err = Text(files, "instruction.md")
	return task.Metadata, canary.ReplaceAllString(instruction, ""), err
}

func describeTerminalBench(files fs.FS) (metadata map[string]any, instruction string, err error) {
	text, err := Text(files, TerminalBenchFile)
	if err != nil {
		return nil, "", err
	}
	if err := yamltext.Unmarshal([]byte(text), &metadata); err != nil {
		return nil, "", fmt.Errorf("%s: %w", TerminalBenchFile, err)
	}
	instruction, _ = metadata["instruction"].(string)
	if instruction == "" {
		return nil, "", errors.New(TerminalBenchFile + " has no instruction")
	}
	return metadata, instruction, nil
}

// Text reads a file that people edit, without the byte order mark and the carriage returns of Windows.
func Text(files fs.FS, name string) (string, error) {
	b, err := fs.ReadFile(files, name)
	b = textfile.Decode(b)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	case err == nil && !utf8.Valid(b):
		return "", fmt.Errorf("%s is not UTF-8", name)
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n"), err
}

// Has reports whether a file or folder exists.
func Has(files fs.FS, name string) bool {
	_, err := fs.Stat(files, name)
	return err == nil
}
