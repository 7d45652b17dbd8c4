package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"focus/internal/text/lazyregexp"
	"focus/internal/text/textfile"
)

// maxRow is the longest row of any file, in bytes. It protects the memory.
const maxRow = 64 << 20

var (
	// jsonList matches the beginning of a JSON list, but not a title such as "[draft] Questions".
	jsonList = lazyregexp.New(`^\s*\[\s*([\[\]{"]|$)`)
	// listBegins matches a line that ends with a key and the bracket of its list.
	listBegins = lazyregexp.New(`":\s*\[$`)
	// indentedObject matches an object that goes on in the next line, as jq writes it.
	indentedObject = lazyregexp.New(`^\s*\{[ \t]*[\r\n]`)
)

// text reads the rows of a text file. It finds out whether the file is JSON, JSONL, CSV or TSV.
func (r Reader) text(file io.Reader) error {
	in, head, err := peek(textfile.NewReader(file))
	if err != nil {
		return err
	}
	first := bytes.TrimSpace(head)
	switch {
	case bytes.IndexByte(head[:min(len(head), 512)], 0) >= 0:
		return errors.New("the file has NUL bytes, so it is not UTF-8, or damaged or no dataset: " + Accepted)
	case indentedObject.Match(head), continuedObject(first):
		return r.unwrapping(func(r Reader) error { return r.jsonObjects(in) })
	case len(first) == 0 || first[0] == '{':
		return r.unwrapping(func(r Reader) error { return r.jsonLines(newLines(in, head)) })
	case r.Key != "":
		return errNoParts
	case jsonList.Match(head):
		return r.jsonList(in)
	}
	return r.table(in, head)
}

// continuedObject reports whether a text begins with an object that has members in its first line
// and goes on in the next.
func continuedObject(text []byte) bool {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	line = bytes.TrimSpace(line)
	if !begins(line, "{") || valueLen(line) > 0 {
		return false
	}
	// The first row of JSONL can also end in a comma if it is cut off, but then its object never ends.
	last := line[len(line)-1]
	return listBegins.Match(line) || (last == '{' || last == ',') && valueLen(text) > 0
}

const byteOrderMark = "\xEF\xBB\xBF"

// lines reads a text line by line.
type lines struct {
	in  *bufio.Reader
	end byte
	// n is the number of the last line, from 1.
	n   int
	buf []byte
}

// firstLineEndsWithCR matches a text whose lines end with a carriage return alone, as Excel for Mac saves them.
var firstLineEndsWithCR = lazyregexp.New(`^[^\r\n]*\r+[^\r\n]`)

func newLines(in *bufio.Reader, head []byte) *lines {
	if firstLineEndsWithCR.Match(head) {
		return &lines{in: in, end: '\r'}
	}
	return &lines{in: in, end: '\n'}
}

// next returns a line without its end, which is valid until the next call, or io.EOF.
func (l *lines) next() ([]byte, error) {
	l.n++
	l.buf = l.buf[:0]
	for {
		part, err := l.in.ReadSlice(l.end)
		l.buf = append(l.buf, part...)
		switch {
		case len(l.buf) > maxRow:
			return nil, fmt.Errorf("line %d is longer than %d MiB: write each task on a line of its own", l.n, maxRow>>20)
		case err == nil, errors.Is(err, io.EOF) && len(l.buf) > 0:
			// Files that were joined with cat can have a byte order mark at the beginning of each.
			return bytes.TrimPrefix(bytes.TrimRight(l.buf, "\r\n"), []byte(byteOrderMark)), nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

// unlessEOF returns nil for the regular end of a file.
func unlessEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
