package tokenizer

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strconv"
)

// jsonReader reads the vocabulary or the merges, in the order of the file.
type jsonReader struct{ *jsontext.Decoder }

// openList begins to read a list or an object.
func openList(raw []byte, kind jsontext.Kind, what string) (jsonReader, error) {
	// The caller decides what a token means that occurs twice.
	r := jsonReader{jsontext.NewDecoder(bytes.NewBuffer(raw), jsontext.AllowDuplicateNames(true))}
	if t, err := r.ReadToken(); err != nil || t.Kind() != kind {
		return r, fmt.Errorf("not %s", what)
	}
	return r, nil
}

// atEnd reports whether the list or object ends here.
func (r jsonReader) atEnd() bool {
	kind := r.PeekKind()
	return kind == ']' || kind == '}'
}

func (r jsonReader) string() (string, error) {
	t, err := r.ReadToken()
	if err != nil {
		return "", err
	}
	if t.Kind() != '"' {
		return "", errors.New("not a string")
	}
	return t.String(), nil
}

func (r jsonReader) id() (int32, error) {
	text, err := r.ReadValue()
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(string(text), 10, 31)
	if err != nil {
		return 0, errors.New("id is not a number from 0 to 2147483647")
	}
	return int32(n), nil
}
