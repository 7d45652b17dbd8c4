package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// cellReader splits CSV into cells. A quote in the middle of a cell is text, as in `a 5" nail`.
// encoding/csv allows this only together with quotes that never end, which swallow other rows.
type cellReader struct {
	lines              *lines
	separator, padding string
	// plain says that quotes do not enclose cells, and are characters like any other.
	plain bool
}

// cellsOf returns a CSV reader for the first bytes of a file.
func cellsOf(head []byte, separator string) *cellReader {
	return &cellReader{lines: newLines(bufio.NewReader(bytes.NewReader(head)), head), separator: separator}
}

// next returns the cells of the next row of CSV and the number of its first line, or io.EOF.
func (c *cellReader) next() (cells []string, at int, err error) {
	rest, err := c.line()
	at = c.lines.n
	for more := err == nil; more; {
		var cell, after string
		inside, quoted := strings.CutPrefix(strings.TrimLeft(rest, " "), `"`)
		if !quoted || c.plain {
			cell, rest, more = strings.Cut(strings.TrimPrefix(rest, c.padding), c.separator)
			cells = append(cells, cell)
			continue
		}
		cell, rest, err = c.quoted(inside)
		after, rest, more = strings.Cut(rest, c.separator)
		if errors.Is(err, io.EOF) || strings.TrimSpace(after) != "" {
			return nil, at, fmt.Errorf("line %d: cell %d begins with a quote and does not end with one: put the whole cell in quotes, and write each quote in it twice; tasks.quotes: false reads all quotes as plain characters", at, len(cells)+1)
		}
		cells = append(cells, cell)
	}
	return cells, at, err
}

// quoted reads a quoted cell of CSV up to its closing quote, which can be in a later line.
func (c *cellReader) quoted(rest string) (cell, after string, err error) {
	var b strings.Builder
	for b.Len() < maxRow {
		part, after, found := strings.Cut(rest, `"`)
		b.WriteString(part)
		switch {
		case !found:
			b.WriteByte('\n')
			rest, err = c.line()
			if err != nil {
				return "", "", err
			}
		case strings.HasPrefix(after, `"`):
			b.WriteByte('"')
			rest = after[1:]
		default:
			return b.String(), after, nil
		}
	}
	return "", "", io.EOF
}

// line returns the next line, which must be UTF-8.
func (c *cellReader) line() (string, error) {
	line, err := c.lines.next()
	switch {
	case err != nil:
		return "", err
	case bytes.IndexByte(line, 0) >= 0:
		return "", fmt.Errorf("line %d has NUL bytes: the file is damaged", c.lines.n)
	case !utf8.Valid(line):
		return "", fmt.Errorf("line %d is not UTF-8: save the file as UTF-8, which Excel calls \"CSV UTF-8\"", c.lines.n)
	}
	return string(line), nil
}

// checkLines returns the error of the first whole line of head that is no text.
func checkLines(head []byte) error {
	in := cellsOf(head[:bytes.LastIndexAny(head, "\r\n")+1], "")
	for {
		if _, err := in.line(); err != nil {
			return unlessEOF(err)
		}
	}
}
