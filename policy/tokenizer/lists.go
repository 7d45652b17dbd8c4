package tokenizer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

func parseVocab(raw json.RawMessage) ([]entry, error) {
	if isNull(raw) {
		return nil, errors.New("missing")
	}
	r, err := openList(raw, '{', "an object of tokens and ids")
	if err != nil {
		return nil, err
	}
	entries := make([]entry, 0, bytes.Count(raw, []byte(":")))
	for !r.atEnd() {
		token, err := r.string()
		if err != nil {
			return nil, err
		}
		id, err := r.id()
		if err != nil {
			return nil, fmt.Errorf("token %q: %w", token, err)
		}
		entries = append(entries, entry{token, id})
	}
	return entries, nil
}

// parseMerges reads merges in the form "left right" or ["left", "right"].
func parseMerges(raw json.RawMessage, entries []entry) ([]merge, error) {
	ids := make(map[string]int32, len(entries))
	for _, e := range entries {
		ids[e.spelling] = e.id
	}
	r, err := openList(raw, '[', "a list")
	if err != nil {
		return nil, err
	}
	merges := make([]merge, 0, len(entries))
	var joined []byte
	for !r.atEnd() {
		left, right, err := r.pair()
		if err != nil {
			return nil, fmt.Errorf("number %d: %w", len(merges), err)
		}
		if strings.HasPrefix(left, "#version") && right == "" {
			continue
		}
		joined = append(append(joined[:0], left...), right...)
		m := merge{}
		var okLeft, okRight, okID bool
		m.left, okLeft = ids[left]
		m.right, okRight = ids[right]
		m.id, okID = ids[string(joined)]
		if !okLeft || !okRight || !okID {
			return nil, fmt.Errorf("number %d: vocab must have %q, %q and both joined", len(merges), left, right)
		}
		merges = append(merges, m)
	}
	return merges, nil
}

// pair reads the next merge. Like Hugging Face, it skips a line that starts with
// "#version": it returns such a line with an empty right side.
func (r jsonReader) pair() (left, right string, err error) {
	if r.PeekKind() != '[' {
		line, err := r.string()
		if err != nil {
			return "", "", err
		}
		if strings.HasPrefix(line, "#version") {
			return line, "", nil
		}
		left, right, ok := strings.Cut(line, " ")
		if !ok || strings.Contains(right, " ") {
			return "", "", fmt.Errorf("%q is not two tokens", line)
		}
		return left, right, nil
	}
	if _, err := r.ReadToken(); err != nil {
		return "", "", err
	}
	if left, err = r.string(); err != nil {
		return "", "", err
	}
	if right, err = r.string(); err != nil {
		return "", "", err
	}
	if !r.atEnd() {
		return "", "", errors.New("not two tokens")
	}
	_, err = r.ReadToken()
	return left, right, err
}
