package rowfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/internal/text/lazyregexp"
)

var jsonLine = lazyregexp.New(`(?m)^(\[\s*)?\{\s*"[^"]`)

// table reads CSV or TSV.
func (r Reader) table(text *bufio.Reader, head []byte) error {
	// The search for the header passes over lines that it cannot read, so it would hide this cause.
	if err := checkLines(head); err != nil {
		return err
	}
	h := r.findHeader(head)
	// Refuse JSONL with a comment in its first line, which would otherwise be cut into cells at its commas.
	if at := jsonLine.FindIndex(head); at != nil && h.expected == 0 {
		return fmt.Errorf("JSON begins in line %d, after a text that is not JSON: remove that text", 1+bytes.Count(head[:at[0]], []byte("\n")))
	}
	if h.filled == 0 {
		return fmt.Errorf("the first %d lines have no header: %s", headerLines, Accepted)
	}
	if err := h.check(); err != nil {
		return err
	}
	in := cellReader{lines: newLines(text, head), separator: h.separator, padding: h.padding, plain: r.plainQuotes(head, h)}
	if err := r.skipTitle(&in, h); err != nil {
		return err
	}
	h.names = h.names[:width(h.names)]
	return r.tableRows(&in, h)
}

// tableRows reads the lines of a table from its header on.
func (r Reader) tableRows(in *cellReader, h header) error {
	var row Row
	needsQuotes := false // some cell so far has a separator or a line break
	noteAmbiguous := r.ambiguityNoter(h)
	for {
		cells, line, err := in.next()
		if err != nil {
			return unlessEOF(err)
		}
		if width(cells) == 0 || h.isHeader(cells, line) {
			continue
		}
		if h.reordered(cells) {
			// After a second header "answer,question", each answer would be read as a question.
			return fmt.Errorf("line %d has the columns of line %d in another order: list the files in `tasks` instead of joining them", line, h.line)
		}
		if r.Quotes == nil && h.mayJoinRows(cells, in.lines.n-line+1) {
			problem := fmt.Sprintf("a quote joins lines %d to %d, although each has all cells of a row: tasks.quotes: false reads quotes as plain characters, and true confirms that they enclose cells", line, in.lines.n)
			// In TSV that has needed no quotes so far, this quote is more likely a plain character. The earlier rows
			// are passed on already, so the file cannot be read again in the other way.
			if h.separator == "\t" && !needsQuotes {
				return errors.New(problem)
			}
			r.Note(problem)
			r.Quotes = new(true) // this keeps the warning from being repeated
		}
		needsQuotes = needsQuotes || in.lines.n > line || slices.ContainsFunc(cells, func(cell string) bool { return strings.Contains(cell, h.separator) })
		noteAmbiguous(cells, line)
		row.Kind, row.At = Cells, line
		row.Text, err = r.appendCells(row.Text[:0], h, cells)
		if err != nil {
			row.Kind = BadCells
			row.Text = []byte(err.Error())
		}
		if err := r.Use(row); err != nil {
			return err
		}
	}
}

// isHeader reports whether a line is the header, or repeats it as in files that were joined.
func (h header) isHeader(cells []string, line int) bool {
	same := slices.EqualFunc(cells[:width(cells)], h.names, func(cell, name string) bool { return strings.TrimSpace(cell) == name })
	// In a file with only the column "prompt", a later line "prompt" can be a task.
	return same && (line == h.line || h.filled > 1)
}

// reordered reports whether a line of CSV has all names of the header, in any order.
func (h header) reordered(cells []string) bool {
	for _, name := range h.names {
		if name != "" && !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) == name }) {
			return false
		}
	}
	return h.filled > 1
}

// skipTitle reads the lines above the header.
func (r Reader) skipTitle(in *cellReader, h header) error {
	for in.lines.n < h.line-1 {
		line, err := in.line()
		if err != nil {
			return err
		}
		if strings.Trim(line, ` "`+h.separator) != "" && !strings.HasPrefix(line, "sep=") {
			r.Note(fmt.Sprintf("line %d is taken as the header, and the lines above it are left out", h.line))
		}
	}
	return nil
}

// appendCells writes a row as an object. It leaves out columns without a name, such as the index
// of pandas.
func (r Reader) appendCells(dst []byte, h header, cells []string) ([]byte, error) {
	// A row with a comma too many, as in `a, b,1`, would get a piece of its question as its answer.
	if len(cells) < len(h.names) || width(cells) > len(h.names) {
		where := fmt.Sprint("the header in line ", h.line)
		if h.line == 0 {
			where = "tasks.header"
		}
		return nil, fmt.Errorf("%s has %d cells, separated by %q, and this row has %d", where, len(h.names), h.separator, len(cells))
	}
	dst = append(dst, '{')
	for i, name := range h.names {
		switch {
		case name == "":
			continue
		case r.IsJSON(name):
			value, err := jsontext.Literal(cmp.Or(strings.TrimSpace(cells[i]), "null"))
			if err != nil {
				return nil, fmt.Errorf("%s is in tasks.json_columns, but %.40q is %w", name, cells[i], err)
			}
			dst = append(jsontext.AppendKey(dst, name), value...)
		default:
			dst = jsontext.AppendText(jsontext.AppendKey(dst, name), cells[i])
		}
		dst = append(dst, ',')
	}
	return jsontext.Closed(dst, '}'), nil
}
