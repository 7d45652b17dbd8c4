package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
)

// namedBadRows is the number of bad rows that `focus tasks --check` names.
const namedBadRows = 100

// tasksReport is a result of `focus tasks`, which can also be printed as JSON.
type tasksReport interface{ write(io.Writer) error }

// rowsChecked is what `focus tasks --check` prints.
type rowsChecked struct {
	Rows int `json:"rows"`
	Bad  int `json:"bad"`
	// Problems has the reasons of the first bad rows.
	Problems []string `json:"problems,omitempty"`
	// Causes counts all bad rows, the most frequent cause first.
	Causes []causeCount `json:"causes,omitempty"`
}

type causeCount struct {
	Cause string `json:"cause"`
	Rows  int    `json:"rows"`
}

func (r *rowsChecked) add(bad job.BadRow) {
	r.Bad++
	if r.Bad <= namedBadRows {
		r.Problems = append(r.Problems, bad.Err.Error())
	}
	i := slices.IndexFunc(r.Causes, func(c causeCount) bool { return c.Cause == bad.Cause })
	if i < 0 {
		i = len(r.Causes)
		r.Causes = append(r.Causes, causeCount{Cause: bad.Cause})
	}
	r.Causes[i].Rows++
}

// checkTaskRows checks every row of every source. If good is not nil, it gets the rows that pass.
func checkTaskRows(c *cobra.Command, plan *job.Plan, checks job.RowChecks, good io.Writer, show func(tasksReport) error) error {
	var all rowsChecked
	stops := false
	var unchecked error
	for _, source := range plan.Sources() {
		if good != nil && source.Config.Tasks.Path == nil {
			return refused(errors.New("--check with --jsonl needs a dataset in tasks.path"))
		}
		before := all.Bad
		rows, err := source.CheckRows(c.Context(), checks, all.add, func(row []byte) (err error) {
			if good != nil {
				_, err = fmt.Fprintf(good, "%s\n", row)
			}
			return err
		})
		if errors.Is(err, job.ErrUnchecked) {
			unchecked = err
		} else if err != nil {
			return refused(err)
		}
		bad := all.Bad - before
		all.Rows += rows
		// Bad rows do no harm if the job skips them, or if the user takes the good rows that are printed.
		leftOut := good != nil || source.Config.Tasks.SkipBadRows
		if bad == rows || bad > 0 && !leftOut {
			stops = true
		}
	}
	slices.SortStableFunc(all.Causes, func(a, b causeCount) int { return b.Rows - a.Rows })
	if err := show(all); err != nil {
		return err
	}
	if unchecked != nil {
		return refused(unchecked)
	}
	if !stops {
		return nil
	}
	return refused(errors.New("there are bad rows: correct them, or take the good ones that --check --jsonl prints. The job would stop at a row that it cannot read, unless you set tasks.skip_bad_rows: true"))
}

func (r rowsChecked) write(w io.Writer) error {
	var text []byte
	for _, problem := range r.Problems {
		text = fmt.Appendln(text, safe(problem))
	}
	if more := r.Bad - len(r.Problems); more > 0 {
		text = fmt.Appendf(text, "and %d more\n", more)
	}
	// If each bad row is named above with a cause of its own, counts add nothing.
	if len(r.Causes) < r.Bad || len(r.Problems) < r.Bad {
		text = append(text, "bad rows by cause:\n"...)
		for _, c := range r.Causes {
			text = fmt.Appendf(text, "%7d  %s\n", c.Rows, shortened(c.Cause, 200))
		}
	}
	_, err := w.Write(fmt.Appendf(text, "rows: %d, bad: %d\n", r.Rows, r.Bad))
	return err
}
