package rowfile

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"strings"
)

// headerLines is the number of lines in which the header is looked for.
const headerLines = 50

// header is the row of a CSV file that names the columns.
type header struct {
	separator string
	line      int
	names     []string
	// padding is the space that follows each separator, as in "a, b, c", or empty.
	padding string
	// expected counts the names that are looked for, and filled those that are not empty.
	expected, filled int
}

// findHeader tries each separator on the first lines. The header is the first row with the name
// of a column that is looked for, unless this is a title above a row with more of them. Without
// such a name it is the first of the widest rows.
func (r Reader) findHeader(head []byte) (best header) {
	for _, separator := range []string{",", "\t", ";", "|"} {
		in := cellReader{lines: newLines(bufio.NewReader(bytes.NewReader(head)), head), separator: separator}
		for in.lines.n < headerLines {
			cells, line, err := in.next()
			if err != nil {
				continue // a title need not be CSV
			}
			if h := r.headerOf(cells, separator, line); h.betterThan(best) {
				best = h
			}
		}
	}
	return best
}

func (r Reader) headerOf(cells []string, separator string, line int) header {
	h := header{separator: separator, line: line}
	for _, cell := range cells {
		name := strings.TrimSpace(cell)
		if h.names = append(h.names, name); name == "" {
			continue
		}
		if h.filled++; r.Expected(name) {
			h.expected++
		}
	}
	if len(cells) > 1 && strings.Join(cells, separator) == strings.Join(h.names, separator+" ") {
		h.padding = " "
	}
	return h
}

func (h header) betterThan(other header) bool {
	switch {
	case h.expected == 0 || other.expected == 0 || h.line == other.line:
		return cmp.Or(h.expected-other.expected, h.filled-other.filled) > 0
	case h.line < other.line:
		return !other.betterThan(h)
	}
	return h.expected > other.expected && h.filled > other.filled
}

// check refuses a header that has a name twice.
func (h header) check() error {
	seen := map[string]bool{}
	for _, name := range h.names {
		if seen[name] && name != "" {
			return fmt.Errorf("line %d: the header has the column %q twice: rename one", h.line, name)
		}
		seen[name] = true
	}
	return nil
}

// width returns the number of cells up to the last that is not empty.
func width(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(cells[n-1]) == "" {
		n--
	}
	return n
}
