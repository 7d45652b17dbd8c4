package rowfile

import (
	"bytes"
	"fmt"
	"strings"
)

// wholeLines returns the first bytes of a file without a last line that may be cut.
func wholeLines(head []byte) []byte {
	if len(head) < headSize-len(byteOrderMark) {
		return head
	}
	return head[:bytes.LastIndexAny(head, "\r\n")+1]
}

// plainQuotes reports whether the quotes of a CSV or TSV file are plain characters, and do not enclose cells.
func (r Reader) plainQuotes(head []byte, h header) bool {
	if r.Quotes != nil {
		return !*r.Quotes
	}
	if h.separator != "\t" {
		return false
	}
	// Many programs write TSV without any quoting. A question that begins with a quote would then
	// swallow the rows up to the next quote, and get the answer of the last of them.
	line := lineWithPlainQuote(wholeLines(head), h)
	if line == 0 {
		return false
	}
	r.Note(fmt.Sprintf("quotes are read as plain characters, because the one in line %d does not enclose a cell of that line and each line has all its tabs; tasks.quotes: false confirms this", line))
	return true
}

// lineWithPlainQuote reads a text both with and without quoting. It returns the first line that is one
// whole row only without quoting. It returns 0 if there is none, or if some line needs quoting.
func lineWithPlainQuote(text []byte, h header) int {
	plain := cellsOf(text, h.separator)
	plain.plain = true
	quoted := cellsOf(text, h.separator)
	found := 0
	for {
		cells, line, err := plain.next()
		if err != nil {
			return found
		}
		if line < h.line {
			_, _ = quoted.line() // a title above the header need not be valid TSV
			continue
		}
		if width(cells) > 0 && len(cells) != len(h.names) {
			// Without quoting, this line has the wrong number of cells. So a cell may really have a tab or a line
			// break.
			return 0
		}
		if found > 0 {
			continue
		}
		quotedCells, _, err := quoted.next()
		if err != nil || quoted.lines.n > line || len(quotedCells) != len(cells) {
			found = line
		}
	}
}

// mayJoinRows reports whether a quote may have joined several rows by mistake: each line of the row would be a whole
// row if its quotes were plain characters. In files with commas that says nothing, because so many texts have one.
func (h header) mayJoinRows(cells []string, lines int) bool {
	if lines < 2 || h.separator == "," || len(h.names) < 2 {
		return false
	}
	for line := range strings.SplitSeq(strings.Join(cells, h.separator), "\n") {
		if line != "" && strings.Count(line, h.separator) != len(h.names)-1 {
			return false
		}
	}
	return true
}
