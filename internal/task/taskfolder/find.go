package taskfolder

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// The files that say in which format a folder is.
const (
	HarborFile        = "task.toml"
	TerminalBenchFile = "task.yaml"
)

// maxDepth is how far below a path task folders are looked for. Harbor's downloads have two folders above each.
const maxDepth = 3

// Find returns the task folders at or below a path or a pattern, in the order of their names. A folder that
// lacks a part of a task is among them, so that it is reported.
func Find(path string) (dirs []string, err error) {
	roots := []string{path}
	if _, err := os.Stat(path); err != nil {
		roots, _ = doublestar.FilepathGlob(path, doublestar.WithNoHidden()) // the reader of files reports a bad pattern
		slices.Sort(roots)
	}
	for _, root := range roots {
		dirs, err = appendFound(dirs, root, maxDepth)
		if err != nil {
			return nil, err
		}
	}
	return dirs, nil
}

// appendFound appends dir if it is a task folder, and otherwise those up to depth levels below it.
func appendFound(dirs []string, dir string, depth int) ([]string, error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return dirs, nil
	}
	entries, err := os.ReadDir(dir)
	if slices.ContainsFunc(entries, marksTask) {
		return append(dirs, dir), nil
	}
	if err != nil || depth == 0 {
		return dirs, err
	}
	for _, e := range entries {
		// A link is not left out here, so a set can be made of links to task folders.
		if e.Type().IsRegular() || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		dirs, err = appendFound(dirs, filepath.Join(dir, e.Name()), depth-1)
		if err != nil {
			return nil, err
		}
	}
	return dirs, nil
}

// marksTask reports whether an entry shows that its folder is a task.
func marksTask(e os.DirEntry) bool {
	return slices.Contains([]string{HarborFile, TerminalBenchFile, "instruction.md", "run-tests.sh"}, e.Name())
}
