package rowfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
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
	// expected counts the header's names that have a meaning for tasks, such as "prompt". filled counts the names that
	// are not empty.
	expected, filled int
}

// findHeader finds the header of a CSV file. It tries each separator on the first lines. The header is the first row
// with the name of a column that is looked for, unless this is a title above a row with more such names. Without such a
// name it is the first of the widest rows.
func (r Reader) findHeader(head []byte) (best header) {
	if len(r.Header) > 0 {
		return r.givenHeader(head)
	}
	for _, separator := range []string{",", "\t", ";", "|"} {
		in := cellsOf(head, separator)
		in.plain = r.Quotes != nil && !*r.Quotes
		for in.lines.n < headerLines {
			cells, line, err := in.next()
			if err != nil {
				continue // a title above the header need not be valid CSV
			}
			if h := r.headerOf(cells, separator, line); h.betterThan(best) {
				best = h
			}
		}
	}
	if best.expected == 0 {
		// No column has a known name, so the separator is the one that gives all rows the same number of cells.
		for _, separator := range rarestFirst {
			if cells, line := evenRows(head, separator); len(cells) > 1 {
				return r.headerOf(cells, separator, line)
			}
		}
	}
	return best
}

// rarestFirst has the separators of CSV, ordered by how seldom they are in ordinary text. If each line has one tab and
// one comma, the tab is more likely the separator.
var rarestFirst = []string{"\t", ";", "|", ","}

// evenRows returns the first row of CSV and its line number, if the first rows all have the same number of cells with
// this separator.
func evenRows(head []byte, separator string) (first []string, at int) {
	for _, plain := range []bool{false, true} {
		in := cellsOf(wholeLines(head), separator)
		in.plain = plain
		first, at = firstOfEvenRows(in)
		if first != nil {
			return first, at
		}
	}
	return nil, 0
}

// firstOfEvenRows returns the first row and its line number, if the first rows of a CSV reader all have the same number
// of cells.
func firstOfEvenRows(in *cellReader) (first []string, at int) {
	for {
		cells, line, err := in.next()
		switch {
		case first != nil && (in.lines.n > headerLines || errors.Is(err, io.EOF)):
			return first, at
		case err != nil:
			return nil, 0
		case width(cells) == 0: // skip an empty line
		case first == nil:
			first, at = cells, line
		case len(cells) != len(first):
			return nil, 0
		}
	}
}

// givenHeader returns the header that the user gives in tasks.header, with the separator that fits the file. Its line
// number is 0.
func (r Reader) givenHeader(head []byte) header {
	const noSeparator = "\x00" // stands for no separator in a file with one column, because no line can have this byte
	h := r.headerOf(r.Header, noSeparator, 0)
	mostFitting := 0
	for _, separator := range rarestFirst {
		fitting := 0
		for in := cellsOf(head, separator); in.lines.n < headerLines; {
			if cells, _, err := in.next(); err == nil && len(cells) == len(r.Header) {
				fitting++
			}
		}
		// Tabs in every line are separators even if the user has named too few columns. The rows are
		// then refused. Commas in every line can be part of the one column that the user has named.
		cells, _ := evenRows(head, separator)
		if len(cells) > 1 && (separator == "\t" || len(cells) == len(r.Header)) {
			h.separator = separator
			return h
		}
		if len(r.Header) > 1 && (fitting > mostFitting || h.separator == noSeparator) {
			h.separator = separator
			mostFitting = fitting
		}
	}
	return h
}

func (r Reader) headerOf(cells []string, separator string, line int) header {
	h := header{separator: separator, line: line}
	for _, cell := range cells {
		name := strings.TrimSpace(cell)
		h.names = append(h.names, name)
		if name == "" {
			continue
		}
		h.filled++
		if r.Expected(name) {
			h.expected++
		}
	}
	if len(cells) > 1 && strings.Join(cells, separator) == strings.Join(h.names, separator+" ") {
		h.padding = " "
	}
	return h
}

// betterThan reports whether h is more likely the header than another row, or another way to split a row.
func (h header) betterThan(other header) bool {
	switch {
	case h.expected == 0 || other.expected == 0 || h.line == other.line:
		return cmp.Or(h.expected-other.expected, h.filled-other.filled) > 0
	case h.line < other.line:
		return !other.betterThan(h)
	}
	// Both rows have a known column name, and h is the later line. It wins only if it has more known names and more
	// cells. So "question,answer" wins over a title "Question", but a row whose answer is "label" does not win.
	return h.expected > other.expected && h.filled > other.filled
}

// notAName matches a cell that is unlikely to be a column's name: a number, a question or a sentence.
var notAName = lazyregexp.New(`^[-+$]?[\d.,]+$|[?？。]|(\S+ ){5}`)

// check refuses a header of CSV that has a name twice, or that looks like a row of data.
func (h header) check() error {
	// If "What is 2+2?,4" were taken for the header, the first task would be lost.
	if h.line > 0 && h.expected == 0 && slices.ContainsFunc(h.names, notAName.MatchString) {
		return fmt.Errorf("the file seems to have no header: line %d has %d cells, separated by %q, and none names the prompt: "+
			"name the columns, as in tasks.header: [question, answer]; if it is the header, set tasks.columns.prompt", h.line, len(h.names), h.separator)
	}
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
