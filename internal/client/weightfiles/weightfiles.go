// Package weightfiles names the files that hold the weights of a checkpoint in the format of Hugging Face, and tells
// whether they have changed.
package weightfiles

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"focus/internal/text/pyjson"
)

// A checkpoint has either a single file, or an index of several.
const (
	Single = "model.safetensors"
	Index  = "model.safetensors.index.json"
)

// In returns the files that transformers would load from a folder. They need not exist.
func In(dir fs.FS) ([]string, error) {
	if _, err := fs.Stat(dir, Single); err == nil {
		return []string{Single}, nil
	}
	return Indexed(dir)
}

// IsAmbiguous reports whether transformers and a server would load different weights. save_pretrained leaves an
// old single file beside new shards.
func IsAmbiguous(dir fs.FS) bool {
	indexed, indexErr := Indexed(dir)
	_, singleErr := fs.Stat(dir, Single)
	return indexErr == nil && singleErr == nil && !slices.Contains(indexed, Single)
}

// Indexed returns the files that a server would load: the files in the index in sorted order, or else the single file.
func Indexed(dir fs.FS) ([]string, error) {
	raw, err := pyjson.ReadFile(dir, Index)
	if errors.Is(err, fs.ErrNotExist) {
		return []string{Single}, nil
	}
	if err != nil {
		return nil, err
	}
	var index struct {
		Files map[string]string `json:"weight_map"`
	}
	if err := json.Unmarshal(raw, &index); err != nil {
		return nil, fmt.Errorf("%s is not valid JSON: %w", Index, err)
	}
	names := slices.Compact(slices.Sorted(maps.Values(index.Files)))
	if len(names) == 0 {
		return nil, errors.New(Index + " names no file")
	}
	for _, name := range names {
		if name != filepath.Base(name) || !filepath.IsLocal(name) {
			return nil, fmt.Errorf("%s names %q, which is not in this folder", Index, name)
		}
	}
	return names, nil
}
