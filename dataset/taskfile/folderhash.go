package taskfile

import (
	"bufio"
	"encoding/base64"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/zeebo/xxh3"

	"focus/dataset/taskfile/internal/jsontext"
)

// hashAsText hashes a base64 file of a task folder as if it were stored as text, if its content is UTF-8. Release 0.3.0
// stored a large file of zeros as text, where the row now has base64, and the runs of that release must keep their
// fingerprint.
func hashAsText(file []jsontext.Member) {
	for i, m := range file {
		if m.Name != "base64" {
			continue
		}
		content := base64.NewDecoder(base64.StdEncoding, strings.NewReader(strings.Trim(m.Value, `"`)))
		if hash, isText := hashOfText(content); isText {
			file[i] = jsontext.Member{Name: "text", Hash: hash}
		}
	}
}

// hashOfText returns the hash that [jsontext.Hasher] gives to a JSON string with this content, without holding the
// whole content in memory.
func hashOfText(content io.Reader) (hash uint64, isText bool) {
	const quote = `"`
	in := bufio.NewReader(content)
	sum := xxh3.New()
	_, _ = sum.WriteString(quote) // writing to a hash cannot fail
	var piece, quoted []byte
	for {
		r, size, err := in.ReadRune()
		if err != nil && err != io.EOF || r == utf8.RuneError && size == 1 {
			return 0, false
		}
		if err == io.EOF || len(piece) >= in.Size() {
			quoted = jsontext.AppendText(quoted[:0], string(piece))
			_, _ = sum.Write(quoted[len(quote) : len(quoted)-len(quote)])
			piece = piece[:0]
		}
		if err == io.EOF {
			_, _ = sum.WriteString(quote)
			return sum.Sum64(), true
		}
		piece = utf8.AppendRune(piece, r)
	}
}
