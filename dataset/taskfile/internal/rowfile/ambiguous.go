package rowfile

import (
	"fmt"
	"slices"

	"focus/internal/text/lazyregexp"
)

// ambiguousForm is a form of cell that can mean one thing in a spreadsheet and another to a reward. A German
// spreadsheet writes 1.25 as 1,250, for example, and a reward reads that as 1250.
type ambiguousForm struct {
	form *lazyregexp.Regexp
	text string
	// isMistake says that the task is likely wrong, and not only doubtful.
	isMistake bool
}

const (
	twoWays = "in a file with semicolons, the truth %.40q can be read in two ways, and rewards take its "
	rewrite = "; later lines can have more such numbers: write them with a decimal point and without separators, and confirm this with tasks.json_columns"
)

var (
	// Spreadsheets separate cells by semicolons where the comma is the decimal sign.
	localNumbers = []ambiguousForm{
		{lazyregexp.New(`^[^\d.,]{0,5}[1-9]\d{0,2},\d{3}\D*$`), twoWays + "comma for a separator of thousands" + rewrite, true},
		{lazyregexp.New(`^[^\d.,]{0,5}[1-9]\d{0,2}\.\d{3}\D*$`), twoWays + "point for a decimal point" + rewrite, false},
		{
			lazyregexp.New(`^[^\d.,]{0,5}(0,\d+|\d+,(\d\d?|\d{4,})|\d{1,3}([. \x{A0}\x{202F}']\d{3})+,\d+)\D*$`),
			"the truth %.40q seems to have a decimal comma, which rewards do not read" + rewrite, false,
		},
	}
	inBrackets = ambiguousForm{lazyregexp.New(`^\([$€£]?\d+(,\d{3})*(\.\d+)?\)$`), "rewards read the truth %.40q as a positive number; write a negative one with a minus sign", false}
	sumRow     = ambiguousForm{lazyregexp.New(`^(?i:(grand )?total|sum|summe):?$`), "the prompt %.40q looks like the row with a spreadsheet's sums, and is no task; remove that row", true}
)

// ambiguityNoter returns a function to call with each row of a CSV file. In each column, that function warns about the
// first cell of each ambiguous form. No cell is changed.
func (r Reader) ambiguityNoter(h header) func(cells []string, line int) {
	unnoted := make([][]ambiguousForm, len(h.names))
	for i, name := range h.names {
		switch {
		case r.IsJSON(name): // the user has said how to read the column
		case r.IsPrompt(name):
			unnoted[i] = []ambiguousForm{sumRow}
		case r.IsTruth(name) && h.separator == ";":
			unnoted[i] = append(slices.Clone(localNumbers), inBrackets)
		case r.IsTruth(name):
			unnoted[i] = []ambiguousForm{inBrackets}
		}
	}
	return func(cells []string, line int) {
		for i, cell := range cells[:min(len(cells), len(unnoted))] {
			unnoted[i] = slices.DeleteFunc(unnoted[i], func(d ambiguousForm) bool {
				found := len(cell) <= 40 && d.form.MatchString(cell)
				note := r.Note
				if d.isMistake {
					note = r.Mistake
				}
				if found {
					note(fmt.Sprintf("line %d: "+d.text, line, cell))
				}
				return found
			})
		}
	}
}
