package job

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"focus/internal/config"
)

// findBeside rewrites each path that is not found from the working directory, but in dir, the folder
// of the job file. The job is then the same as one that spells the paths out, also in its run id
// and in what the run stores. It returns a warning for each path that is found in both places.
func (r *Registry) findBeside(doc *config.Document, dir string) (warnings []string) {
	if here, err := os.Getwd(); err == nil {
		if below, err := filepath.Rel(here, dir); err == nil && filepath.IsLocal(below) {
			dir = below
		}
	}
	doc.Rewrite(func(t config.Text) string {
		find := finderOf(t, r.kindAt(t))
		if find == nil || dir == "." || t.Value == "" || filepath.IsAbs(t.Value) {
			return t.Value
		}
		path := filepath.Join(dir, t.Value)
		here, beside := find(t.Value), find(path)
		switch {
		case beside == nil: // the value stays as it is
		case here == nil && filepath.Dir(path) == ".":
			return "./" + path // or a program would be looked for in the PATH
		case here == nil:
			return path
		case !os.SameFile(here, beside):
			warnings = append(warnings, fmt.Sprintf("%s: %s is taken from the working directory. For the one beside the job file, write %s", t.Key, t.Value, path))
		}
		return t.Value
	})
	return warnings
}

// kindAt returns the kind that has a value among its keys.
func (r *Registry) kindAt(t config.Text) Kind {
	section, _ := splitKey(t)
	kinds, ok := r.sections()[section]
	if !ok {
		return Kind{}
	}
	return KindOf(kinds, config.Section{Kind: t.Kind})
}

// splitKey returns the section of a value, which may be that of a mixture's source, and its key there.
func splitKey(t config.Text) (section, key string) {
	section, key, _ = strings.Cut(strings.TrimPrefix(t.Key, "mix."), ".")
	// A term of `combine` is written as the section is.
	for section == "credit" && strings.HasPrefix(key, "terms.method") {
		key = strings.TrimPrefix(strings.TrimPrefix(key, "terms.method"), ".")
	}
	return section, key
}

// pythonSections can name a Python file in the place of a kind.
var pythonSections = []string{"env", "reward", "context", "search", "credit", "value"}

// finderOf returns how a value is looked for on disk, or nil if it is not a path. Names of kinds,
// of Python modules and of programs in the PATH are not paths, even if a folder has that name.
func finderOf(t config.Text, kind Kind) func(path string) fs.FileInfo {
	section, key := splitKey(t)
	switch {
	case section == "tasks" && (key == "" || key == "path"), t.Key == "run.files":
		return firstMatch
	case key == "" && slices.Contains(pythonSections, section) && filepath.Ext(t.Value) == ".py",
		key == "path" && (t.Kind == "" || kind.PathIsFile),
		(key == "interpreter" || key == "command") && strings.Contains(t.Value, "/"),
		key == "command" && t.Index > 0 && filepath.Ext(t.Value) != "":
		return PlainFile
	case section == "tasks" && (key == "start.from" || key == "picture_folder"), key == "path", key == "tokenizer", key == "urls_file", key == "model" && kind.ModelIsPath:
		return FileOrFolder
	}
	return nil
}

// IsPath reports whether a value of the job file names a file or folder, whatever its kind is.
func IsPath(t config.Text) bool { return finderOf(t, Kind{}) != nil }

// FileOrFolder returns what is at a path, or nil.
func FileOrFolder(path string) fs.FileInfo {
	info, _ := os.Stat(path) // whoever opens the path reports the error
	return info
}

// PlainFile is [FileOrFolder] without folders.
func PlainFile(path string) fs.FileInfo {
	if info := FileOrFolder(path); info != nil && !info.IsDir() {
		return info
	}
	return nil
}

// firstMatch also takes a pattern, such as data/*.parquet.
func firstMatch(path string) fs.FileInfo {
	if info := FileOrFolder(path); info != nil {
		return info
	}
	if matches, _ := doublestar.FilepathGlob(path, doublestar.WithFilesOnly(), doublestar.WithNoHidden()); len(matches) > 0 {
		return FileOrFolder(matches[0])
	}
	return nil
}
