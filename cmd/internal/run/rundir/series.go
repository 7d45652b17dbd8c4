package rundir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"focus/dataset"
)

// Series is the first of the folders runs/a, runs/a-2, runs/a-3 and so on.
type Series string

// Unfinished returns the last folder if it has a run that is not complete. Otherwise it is empty.
func (s Series) Unfinished() string {
	dir := s.folder(s.last())
	run, err := dataset.Read(dir)
	if err != nil || run.Manifest.State == dataset.StateComplete {
		return ""
	}
	return dir
}

// Next makes the folder after the last one. Two processes never get the same folder.
func (s Series) Next() (string, error) {
	if err := os.MkdirAll(filepath.Dir(string(s)), 0o755); err != nil {
		return "", fmt.Errorf("make output folder: %w", err)
	}
	for n := s.last(); ; n++ {
		err := os.Mkdir(s.folder(n), 0o755)
		if err == nil {
			return s.folder(n), nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("make output folder: %w", err)
		}
	}
}

// last returns the highest number in use, and at least 1.
func (s Series) last() int {
	entries, _ := os.ReadDir(filepath.Dir(string(s))) // Next reports a folder that cannot be used
	last := 1
	for _, entry := range entries {
		number, found := strings.CutPrefix(entry.Name(), filepath.Base(string(s))+"-")
		if n, err := strconv.Atoi(number); found && err == nil {
			last = max(last, n)
		}
	}
	return last
}

func (s Series) folder(n int) string {
	if n == 1 {
		return string(s)
	}
	return fmt.Sprintf("%s-%d", s, n)
}
