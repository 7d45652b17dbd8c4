// Package locate finds the files of a data set: from a file name, a pattern, a folder, or a name
// on the Hugging Face hub. It refuses a set with a missing shard, and it never mixes the splits
// or subsets of a folder.
package locate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"focus/internal/client/hub"
	"focus/internal/fault/notice"
)

// Query says which part of a folder or of a data set on the hub is wanted.
type Query struct {
	// Subset and Split are empty for the default subset and for the split train.
	Subset, Split string
	// Notice and Warnings are for [hub.OpenDataset], and Note is called with a warning for each guess.
	Notice   io.Writer
	Warnings *notice.Channel
	Note     func(string)
}

// Files returns the files that a path stands for, in order, and the name of their data set.
func (q Query) Files(ctx context.Context, path string) (files []string, family string, err error) {
	if strings.HasPrefix(path, "hf://") {
		name, _, _ := strings.Cut(path, "@")
		files, err = q.onHub(ctx, path)
		return files, stem(name), err
	}
	info, err := os.Stat(path)
	exists := err == nil
	switch {
	case exists && info.IsDir():
		files, err = q.inFolder(path)
		return files, stem(path), err
	case exists && q.Subset != "":
		return nil, "", errNoFolder(path)
	case exists: // the path is one file, whose reader looks for the split in it
		return []string{path}, stem(path), nil
	case strings.Contains(path, "://"):
		return nil, "", errors.New("tasks.path: the only addresses that focus reads are hf://datasets/OWNER/NAME: download the file and name it")
	case !isPattern(path):
		return nil, "", err
	case q.Subset != "" || q.Split != "":
		return nil, "", errNoFolder(path)
	}
	files, err = matches(path)
	if err != nil {
		return nil, "", err
	}
	return files, stem(files[0]), checkMatches(path, files)
}

func errNoFolder(path string) error {
	return fmt.Errorf("tasks.subset and tasks.split choose from a folder or a dataset on the hub, and %s has no such parts: remove them", path)
}

func isPattern(path string) bool { return strings.ContainsAny(path, "*?[{") }

func matches(pattern string) ([]string, error) {
	files, err := doublestar.FilepathGlob(pattern, doublestar.WithFilesOnly(), doublestar.WithFailOnIOErrors(), doublestar.WithNoHidden())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pattern, err)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no file matches %s", pattern)
	}
	slices.Sort(files)
	return files, nil
}

// checkMatches returns an error if a shard of a numbered series is missing, but only if the pattern would match that
// shard. So train-00000-* can read the first shard alone.
func checkMatches(pattern string, files []string) error {
	return checkShards(files, func(name string) bool { return doublestar.PathMatchUnvalidated(filepath.Clean(pattern), name) })
}

// onHub downloads the wanted files of a data set on the Hugging Face hub, unless they are in the cache, and returns
// their paths.
func (q Query) onHub(ctx context.Context, address string) ([]string, error) {
	d, err := hub.OpenDataset(ctx, address, q.Notice, q.Warnings)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := q.inRepository(ctx, d)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return d.Fetch(ctx, names...)
}

func (q Query) inRepository(ctx context.Context, d *hub.Dataset) ([]string, error) {
	if names := matching(d.Names, d.Path); len(names) > 0 {
		if q.Subset != "" || q.Split != "" {
			return nil, errNoFolder(d.Path)
		}
		return names, checkMatches(d.Path, names)
	}
	if d.Path != "" {
		return q.choose(matching(d.Names, d.Path+"/**"), card{})
	}
	var c card
	if slices.Contains(d.Names, cardFile) {
		paths, err := d.Fetch(ctx, cardFile)
		if err != nil {
			return nil, err
		}
		c, err = readCard(paths[0])
		if err != nil {
			return nil, err
		}
	}
	return q.choose(d.Names, c)
}

func matching(names []string, pattern string) []string {
	return filter(names, func(name string) bool { return name == pattern || doublestar.MatchUnvalidated(pattern, name) })
}

func filter(names []string, keep func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !keep(name) })
}

// stem returns the name of a file or folder without its extensions.
func stem(path string) string {
	name, _, _ := strings.Cut(filepath.Base(path), ".")
	return name
}
