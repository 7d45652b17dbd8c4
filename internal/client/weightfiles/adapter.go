package weightfiles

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

	"focus/internal/text/pyjson"
)

// These are the files of an adapter, as peft saves it.
const (
	AdapterConfig  = "adapter_config.json"
	AdapterWeights = "adapter_model.safetensors"
)

// BaseCopy is a folder inside an adapter's that takes the place of the base model which the adapter names. Workers get
// the base model in this way, because a path means nothing on their machines.
const BaseCopy = "focus-base"

func has(dir fs.FS, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := fs.Stat(dir, name)
		return err == nil
	})
}

// IsAdapter reports whether a folder has an adapter. A whole model beside a stray adapter_config.json is none.
func IsAdapter(dir fs.FS) bool {
	if both, ok := dir.(Folders); ok {
		return both.Base != "" // the whole weights that it shows are those of the base model
	}
	return has(dir, AdapterConfig) && (has(dir, AdapterWeights) || !has(dir, Single, Index))
}

// BaseOf returns the base model of the adapter in a folder: a path, NAME or NAME@REVISION. As in peft, a relative path
// starts at the working directory.
func BaseOf(folder string) (string, error) {
	if has(os.DirFS(folder), BaseCopy) {
		return filepath.Join(folder, BaseCopy), nil
	}
	raw, err := pyjson.ReadFile(os.DirFS(folder), AdapterConfig)
	if err != nil {
		return "", err
	}
	var config struct {
		Base     string `json:"base_model_name_or_path"`
		Revision string `json:"revision"`
	}
	if err := json.Unmarshal(raw, &config); err != nil {
		return "", fmt.Errorf("%s: %w", AdapterConfig, err)
	}
	if config.Base == "" {
		return "", errors.New(AdapterConfig + " names no base model: write its folder or name into base_model_name_or_path")
	}
	if _, err := os.Stat(config.Base); err == nil || config.Revision == "" {
		return config.Base, nil
	}
	return config.Base + "@" + config.Revision, nil
}

// Folders shows an adapter and its base model as one folder, or a whole model as it is.
type Folders struct {
	// Own has the adapter or the whole model. Base is empty for a whole model.
	Own, Base string
}

// Open implements [fs.FS].
func (f Folders) Open(name string) (fs.File, error) { return os.DirFS(f.Of(name)).Open(name) }

// Of returns the folder from which a file is read.
func (f Folders) Of(name string) string {
	if f.Base != "" && f.isOwn(name) {
		return f.Own
	}
	return cmp.Or(f.Base, f.Own)
}

func (f Folders) isOwn(name string) bool {
	own := os.DirFS(f.Own)
	switch {
	case name == AdapterConfig, name == AdapterWeights:
		return true
	case name == "tokenizer.json", name == "generation_config.json":
		return has(own, name)
	case name == "tokenizer_config.json", strings.Contains(name, "chat_template"):
		// A chat template has several forms, so one of the base model could otherwise outrank the adapter's.
		return has(own, name, "tokenizer.json", "tokenizer_config.json")
	}
	return false
}
