package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"focus/internal/batch/rundir"
	"focus/rollout"
)

// runPrefix begins the name of a worker's folder for one run.
const runPrefix = "focus-work-"

// prepareDir locks the worker's folder, and makes the paths absolute that it needs in another working directory.
func (w *worker) prepareDir() (lock io.Closer, err error) {
	w.home, err = os.Getwd()
	if err != nil {
		return nil, err
	}
	python := os.Getenv("FOCUS_PYTHON")
	for _, path := range []*string{&w.Dir, &w.Access.Creds, &w.Access.Cert, &w.Access.Key, &w.Access.CA, &python} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(w.home, *path)
		}
	}
	if strings.Contains(os.Getenv("FOCUS_PYTHON"), "/") {
		if err := os.Setenv("FOCUS_PYTHON", python); err != nil {
			return nil, err
		}
	}
	w.host, _ = os.Hostname() // it is only a name
	if w.Dir != "" {
		w.Name = cmp.Or(w.Name, w.host+"-"+filepath.Base(w.Dir))
		return lockFolder(w.Dir)
	}
	cache, _ := os.UserCacheDir()
	if cache == "" {
		return nil, errors.New("this user has no home: name a folder for the worker with --dir")
	}
	for n := 0; ; n++ {
		name := fmt.Sprintf("%s-%d", w.host, n) // machines can share a home
		w.Dir = filepath.Join(cache, "focus", "work", name)
		lock, err = lockFolder(w.Dir)
		if !errors.Is(err, rundir.ErrBusy) {
			w.Name = cmp.Or(w.Name, name)
			return lock, err
		}
	}
}

func lockFolder(dir string) (io.Closer, error) {
	lock, err := rundir.Lock(dir)
	if err != nil {
		return nil, fmt.Errorf("%w. Give each worker a folder of its own on a local disk, with --dir", err)
	}
	return lock, nil
}

// folderOf returns the folder for a run.
func (w *worker) folderOf(run string) string {
	return filepath.Join(w.Dir, runPrefix+rollout.DeriveID(run))
}

// clear deletes the folders of all runs but one.
func (w *worker) clear(keep string) error {
	names, err := fs.Glob(os.DirFS(w.Dir), runPrefix+strings.Repeat("?", len(rollout.DeriveID(""))))
	for _, name := range names {
		if path := filepath.Join(w.Dir, name); path != keep {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}
