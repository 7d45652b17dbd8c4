package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// jsonLines reads one object from each line that is not empty.
func (r Reader) jsonLines(in *lines) error {
	for {
		line, err := in.next()
		if err != nil {
			return unlessEOF(err)
		}
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		if err := r.Use(Row{Line, in.n, line}); err != nil {
			return err
		}
	}
}

// jsonList reads the entries of a JSON list. It cannot use encoding/json, which stops at the NaN
// that Python writes.
func (r Reader) jsonList(in *bufio.Reader) error {
	if _, err := in.ReadBytes('['); err != nil {
		return err
	}
	s := values(in)
	n, err := r.items(s)
	if err != nil {
		return err
	}
	if s.Text() != "]" {
		return fmt.Errorf("row %d: not JSON: the list does not end: get the whole file", n)
	}
	if s.Scan() {
		return fmt.Errorf("row %d: not JSON: more follows the end of the list: write one list of objects, or one object per line", n)
	}
	return s.Err()
}

// jsonObjects reads a file of JSON objects that follow each other, and that may each span several lines.
func (r Reader) jsonObjects(in io.Reader) error {
	s := values(in)
	n, err := r.items(s)
	if err == nil && s.Text() == "]" {
		return fmt.Errorf("row %d: not JSON: a list ends that did not begin", n)
	}
	return err
}

// items passes on each JSON value as a row, up to the end of a list or of the file, and returns their number.
func (r Reader) items(s *bufio.Scanner) (n int, err error) {
	for s.Scan() && s.Bytes()[0] != ']' {
		n++
		if err := r.Use(Row{Item, n, s.Bytes()}); err != nil {
			return n, err
		}
	}
	if err := s.Err(); err != nil {
		return n, fmt.Errorf("row %d: not JSON: %w", n+1, err)
	}
	return n, nil
}

// values returns a scanner whose tokens are whole JSON values and the bracket that ends their list.
func values(in io.Reader) *bufio.Scanner {
	s := bufio.NewScanner(in)
	s.Buffer(make([]byte, headSize), 2*maxRow)
	s.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		rest := bytes.TrimLeft(data, ", \t\r\n")
		skipped := len(data) - len(rest)
		switch n := valueLen(rest); {
		case n > 0:
			return skipped + n, rest[:n], nil
		case len(rest) > maxRow:
			return 0, nil, fmt.Errorf("the row does not end within %d MiB", maxRow>>20)
		case atEOF && len(rest) > 0:
			return 0, nil, errors.New("the file ends inside the row")
		}
		return skipped, nil, nil
	})
	return s
}

// closingQuote returns the position of the quote that ends a JSON string whose text begins at i. If
// there is none, the position is at or after the end of data.
func closingQuote(data []byte, i int) int {
	for i < len(data) && data[i] != '"' {
		if data[i] == '\\' {
			i++
		}
		i++
	}
	return i
}

// valueLen returns the length of the first JSON value in data, or 0 if it does not end.
func valueLen(data []byte) int {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			i = closingQuote(data, i+1)
		case depth == 0 && (c == ',' || c == ']'):
			return max(i, 1)
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
			if depth <= 0 {
				return i + 1
			}
		}
	}
	return 0
}
