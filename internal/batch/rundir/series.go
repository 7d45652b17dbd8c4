package rundir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"focus/dataset"
)

// Series is the first of the folders runs/a, runs/a-2, runs/a-3 and so on.
type Series string

// Unfinished returns the folder of the last run if that is not complete, and not a trainer's. Otherwise it is empty.
func (s Series) Unfinished() string {
	for _, n := range slices.Backward(s.numbers()) {
		dir := s.folder(n)
		described, err := Read(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a process was killed before it began its run, or is about to begin it
		}
		if err == nil && !described.Driven && isUnfinished(dir) {
			return dir
		}
		break
	}
	return ""
}

func isUnfinished(dir string) bool {
	run, err := dataset.Read(dir)
	if err != nil {
		return errors.Is(err, dataset.ErrNoRun) // the process can have died before the first manifest
	}
	return run.Manifest.State != dataset.StateComplete
}

// Next makes the folder after the last one. Two processes never get the same folder.
func (s Series) Next() (string, error) {
	if err := os.MkdirAll(filepath.Dir(string(s)), 0o755); err != nil {
		return "", fmt.Errorf("make output folder: %w", err)
	}
	for n := slices.Max(s.numbers()); ; n++ {
		err := os.Mkdir(s.folder(n), 0o755)
		if err == nil {
			return s.folder(n), nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("make output folder: %w", err)
		}
	}
}

// numbers returns 1 and the higher numbers in use, in rising order.
func (s Series) numbers() []int {
	entries, _ := os.ReadDir(filepath.Dir(string(s))) // Next reports a folder that cannot be used
	all := []int{1}
	for _, entry := range entries {
		number, found := strings.CutPrefix(entry.Name(), filepath.Base(string(s))+"-")
		if n, err := strconv.Atoi(number); found && err == nil && n > 1 {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

func (s Series) folder(n int) string {
	if n == 1 {
		return string(s)
	}
	return fmt.Sprintf("%s-%d", s, n)
}
