// Package textfile decodes the text files that users write.
//
// A file is UTF-8, unless a byte order mark says that it is UTF-16, as Windows PowerShell writes it. The mark is
// removed. Bytes that are not UTF-8 stay as they are, so that the caller can refuse them with their line.
package textfile

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of a file as a stream.
func NewReader(file io.Reader) io.Reader { return transform.NewReader(file, decoder()) }

// Decode returns the text of a whole file.
func Decode(file []byte) []byte {
	text, _, _ := transform.Bytes(decoder(), file) // no input makes this decoder fail
	return text
}

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
