package tokenizer

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"focus/internal/text/pyjson"
)

const (
	tokenizerFile = "tokenizer.json"
	configFile    = "tokenizer_config.json"
)

// ErrUnsupported means that a file needs something that this package does not do.
var ErrUnsupported = errors.New("not supported")

// Load reads tokenizer.json from a model's folder, and tokenizer_config.json if there is
// one. As in transformers, the second file can add tokens.
func Load(dir string) (*Tokenizer, error) {
	t, err := LoadFS(os.DirFS(dir))
	if err != nil {
		return nil, fmt.Errorf("tokenizer of %s: %w", dir, err)
	}
	return t, nil
}

// LoadFS is Load for a file system.
func LoadFS(fsys fs.FS) (*Tokenizer, error) {
	data, err := fs.ReadFile(fsys, tokenizerFile)
	if err != nil {
		return nil, err
	}
	t, err := Parse(data)
	if err != nil {
		return nil, err
	}
	return t.withConfig(fsys)
}

// Parse makes a tokenizer from the content of a tokenizer.json.
func Parse(tokenizerJSON []byte) (*Tokenizer, error) {
	s, err := parseSpec(tokenizerJSON)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", tokenizerFile, err)
	}
	t, err := build(s, hashOf(tokenizerJSON))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", tokenizerFile, err)
	}
	return t, nil
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// withConfig returns t with the tokens of tokenizer_config.json, if there is one.
func (t *Tokenizer) withConfig(fsys fs.FS) (*Tokenizer, error) {
	data, err := pyjson.ReadFile(fsys, configFile)
	if errors.Is(err, fs.ErrNotExist) {
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	more, err := configTokens(data, t.header.Added)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", configFile, err)
	}
	if len(more) == 0 {
		return t, nil
	}
	return t.withAdded(more), nil
}
