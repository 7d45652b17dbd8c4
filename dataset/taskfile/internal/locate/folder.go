package locate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// inFolder returns the files of a folder that save_to_disk of Hugging Face datasets wrote, or of
// any other folder with data files.
func (q Query) inFolder(dir string) ([]string, error) {
	var saved struct {
		Splits []string `json:"splits"`
		Split  string   `json:"_split"`
		Files  []struct {
			Name string `json:"filename"`
		} `json:"_data_files"`
	}
	if err := errors.Join(readJSON(filepath.Join(dir, "dataset_dict.json"), &saved), readJSON(filepath.Join(dir, "state.json"), &saved)); err != nil {
		return nil, err
	}
	// dataset_dict.json lists the splits, each a folder. state.json lists the files of one split.
	split := cmp.Or(q.Split, "train")
	isOtherSplit := saved.Splits == nil && q.Split != "" && q.Split != saved.Split
	switch {
	case saved.Splits == nil && saved.Files == nil:
		return q.inPlainFolder(dir)
	case q.Subset != "" || isOtherSplit:
		return nil, errNoFolder(dir)
	case slices.Contains(saved.Splits, split):
		q.Split = ""
		return q.inFolder(filepath.Join(dir, split))
	case saved.Splits != nil:
		return nil, fmt.Errorf("%s has the splits %s: choose one, tasks.path: %s", dir, strings.Join(saved.Splits, ", "), filepath.Join(dir, "SPLIT"))
	}
	var files []string
	for _, f := range saved.Files {
		files = append(files, filepath.Join(dir, filepath.Base(f.Name)))
	}
	return files, nil
}

func (q Query) inPlainFolder(dir string) ([]string, error) {
	names, err := q.namesIn(dir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	for i := range names {
		names[i] = filepath.Join(dir, names[i])
	}
	return names, nil
}

func (q Query) namesIn(dir string) ([]string, error) {
	// Existing jobs rely on a folder's files train*.parquet being its data set, whatever else the folder has.
	if q.Subset == "" && cmp.Or(q.Split, "train") == "train" {
		if names, _ := fs.Glob(os.DirFS(dir), "train*.parquet"); len(names) > 0 {
			return names, checkShards(names, everyShard)
		}
	}
	var names []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !e.IsDir():
			names = append(names, name)
		case name != "." && hidden.MatchString(name):
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	c, err := readCard(filepath.Join(dir, cardFile))
	if err != nil {
		return nil, err
	}
	return q.choose(names, c)
}

// readJSON reads a file if there is one.
func readJSON(path string, into any) error {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
