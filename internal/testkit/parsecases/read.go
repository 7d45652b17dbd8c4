package parsecases

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
)

// longest is how many bytes a line may have.
const longest = 64 << 20

// File is the cases of a file. An error names the file and the line, and ends
// the sequence.
func File(path string) iter.Seq2[Case, error] {
	return func(yield func(Case, error) bool) {
		f, err := os.Open(path)
		if err != nil {
			yield(Case{}, err)
			return
		}
		defer f.Close()
		for c, err := range Read(f) {
			if err != nil {
				err = fmt.Errorf("%s: %w", path, err)
			}
			if !yield(c, err) {
				return
			}
		}
	}
}

// Read is [File] of what is open already.
func Read(r io.Reader) iter.Seq2[Case, error] {
	return func(yield func(Case, error) bool) {
		in := bufio.NewReader(r)
		lines := bufio.NewScanner(in)
		if magic, _ := in.Peek(2); bytes.Equal(magic, []byte{0x1f, 0x8b}) {
			z, err := gzip.NewReader(in)
			if err != nil {
				yield(Case{}, err)
				return
			}
			lines = bufio.NewScanner(z)
		}
		lines.Buffer(nil, longest)
		n := 0
		for lines.Scan() {
			n++
			if len(bytes.TrimSpace(lines.Bytes())) == 0 {
				continue
			}
			c, err := read(lines.Bytes())
			c.Line = n
			if err != nil {
				yield(Case{}, fmt.Errorf("line %d: %w", n, err))
				return
			}
			if !yield(c, nil) {
				return
			}
		}
		if err := lines.Err(); err != nil {
			yield(Case{}, fmt.Errorf("line %d: %w", n+1, err))
		}
	}
}

// read is the case of a line. An empty text is a case, and a missing one is a mistake.
func read(line []byte) (Case, error) {
	var c struct {
		Case
		Text *string `json:"text"`
	}
	if err := json.Unmarshal(line, &c); err != nil {
		return Case{}, err
	}
	if err := c.validate(); err != nil {
		return Case{}, err
	}
	if c.Text == nil {
		return Case{}, errors.New("the case has no text")
	}
	c.Case.Text = *c.Text
	return c.Case, nil
}
