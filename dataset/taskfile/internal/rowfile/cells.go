package rowfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"focus/internal/text/lazyregexp"
)

// cellReader splits CSV into cells. A quote in the middle of a cell is text, as in `a 5" nail`.
// encoding/csv allows this only together with quotes that never end, which swallow other rows.
type cellReader struct {
	lines              *lines
	separator, padding string
	// plain says that quotes do not enclose cells, and are characters like any other.
	plain bool
	// utf8At and windowsAt are the numbers of the first lines that prove the encodings UTF-8 and Windows-1252, or 0.
	utf8At, windowsAt int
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

// line returns the next line as UTF-8.
func (c *cellReader) line() (string, error) {
	line, err := c.lines.next()
	switch {
	case err != nil:
		return "", err
	case bytes.IndexByte(line, 0) >= 0:
		return "", fmt.Errorf("line %d has NUL bytes: the file is damaged", c.lines.n)
	case !utf8.Valid(line):
		c.windowsAt = cmp.Or(c.windowsAt, c.lines.n)
		line, err = charmap.Windows1252.NewDecoder().Bytes(line)
		if otherEncoding.Match(line) {
			return "", fmt.Errorf("line %d is neither UTF-8 nor Windows-1252: save the file as UTF-8", c.lines.n)
		}
	case c.utf8At == 0 && utf8.RuneCount(line) < len(line):
		c.utf8At = c.lines.n
	}
	if c.utf8At > 0 && c.windowsAt > 0 {
		return "", fmt.Errorf("line %d is UTF-8 and line %d is not: save the whole file as UTF-8", c.utf8At, c.windowsAt)
	}
	return string(line), err
}

// otherEncoding matches what Russian or Chinese text becomes when it is read as Windows-1252.
var otherEncoding = lazyregexp.New(`\x{FFFD}|[\x{A1}-\x{FF}]{8}`)
