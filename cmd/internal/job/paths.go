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

// findBeside rewrites each relative path of a job that does not exist in the working directory, but exists in dir, the
// folder of the job file. The job is then the same as a job that spells these paths out, also in its run id and in what
// the run stores. findBeside returns a warning for each path that exists in both places.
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
		case !os.SameFile(here, beside) && !t.Overridden: // a path on the command line begins in the working directory
			whole, _ := filepath.Abs(t.Value) // the file was found there, so the working directory exists
			warnings = append(warnings, fmt.Sprintf("%s: there are two %s. Write %s for the one beside the job file, or %s for the one in the working directory", t.Key, t.Value, path, whole))
		}
		return t.Value
	})
	return warnings
}

// kindAt returns the description of the kind in whose section a value of the job file is written.
func (r *Registry) kindAt(t config.Text) Kind {
	section, _ := splitKey(t)
	kinds, ok := r.sections()[section]
	if !ok {
		return Kind{}
	}
	return KindOf(kinds, config.Section{Kind: t.Kind})
}

// splitKey splits the key of a value in the job file into its section and the key within that section. It drops the
// prefix `mix.` of a source in a mixture.
func splitKey(t config.Text) (section, key string) {
	section, key, _ = strings.Cut(strings.TrimPrefix(t.Key, "mix."), ".")
	// Each term of the estimator `combine` has the same keys as the section `credit` itself.
	for section == "credit" && strings.HasPrefix(key, "terms.method") {
		key = strings.TrimPrefix(strings.TrimPrefix(key, "terms.method"), ".")
	}
	return section, key
}

// pythonSections are the sections of a job that can name a Python file in place of a kind.
var pythonSections = []string{"env", "reward", "context", "search", "credit", "value"}

// finderOf returns the function that looks for a value of the job file on disk, or nil if the value is not a path.
// Names of kinds, of Python modules and of programs in the PATH are not paths, even if a folder has that name.
func finderOf(t config.Text, kind Kind) func(path string) fs.FileInfo {
	section, key := splitKey(t)
	switch {
	case t.Key == "policy.path" && t.InList: // a scripted reply, also if a file has that name
		return nil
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

// FileOrFolder describes the file or folder at a path. The result is nil if there is none.
func FileOrFolder(path string) fs.FileInfo {
	info, _ := os.Stat(path) // whoever opens the path reports the error
	return info
}

// PlainFile describes the file at a path. The result is nil if there is none, or if the path names a folder.
func PlainFile(path string) fs.FileInfo {
	if info := FileOrFolder(path); info != nil && !info.IsDir() {
		return info
	}
	return nil
}

// firstMatch describes the file or folder at a path, or else the first file that matches the path as a pattern, such as
// data/*.parquet. The result is nil if there is neither.
func firstMatch(path string) fs.FileInfo {
	if info := FileOrFolder(path); info != nil {
		return info
	}
	if matches, _ := doublestar.FilepathGlob(path, doublestar.WithFilesOnly(), doublestar.WithNoHidden()); len(matches) > 0 {
		return FileOrFolder(matches[0])
	}
	return nil
}
