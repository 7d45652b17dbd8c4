package pyjson

import (
	"bytes"
	"io/fs"
)

// ReadFile returns a file that Python may have written, such as a model's config.json, as standard JSON.
//
// Infinity, -Infinity and NaN become numbers that are too large for a float64. So a reader that does not need such a
// value passes over it, and encoding/json refuses it by its key for one that does. With null, that reader would take
// its default without a sign.
func ReadFile(fsys fs.FS, name string) ([]byte, error) {
	text, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, err
	}
	return standard(text), nil
}

// overflows has what stands for each word. The spaces keep the positions in the error of a damaged file.
var overflows = map[string]string{"Infinity": "1e999   ", "-Infinity": "-1e999   ", "NaN": "1e999"}

// standard replaces the words outside of strings. Text that Python would refuse stays invalid.
// It finds the tokens itself, because encoding/json/jsontext stops at these words.
func standard(text []byte) []byte {
	var out []byte
	copied := 0
	for at := 0; at < len(text); {
		end := tokenEnd(text, at)
		if number, ok := overflows[string(text[at:end])]; ok {
			out = append(out, text[copied:at]...)
			out = append(out, number...)
			copied = end
		}
		at = end
	}
	if out == nil {
		return text
	}
	return append(out, text[copied:]...)
}

// tokenEnd returns the end of the string, word or single separator that begins at a position.
func tokenEnd(text []byte, at int) int {
	if text[at] == '"' {
		return stringEnd(text, at)
	}
	n := bytes.IndexAny(text[at:], "\"{}[],: \t\r\n")
	if n < 0 {
		return len(text)
	}
	return at + max(n, 1)
}

func stringEnd(text []byte, quote int) int {
	for i := quote + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}
