// Package measure has what all benchmarks share: the order in which contenders run, the comparison
// of their rounds, and the form of a table. It measures nothing itself and reads no clock.
package measure

import (
	"fmt"
	"iter"
	"strings"
	"text/tabwriter"
)

// Order yields the round and the contender of each run, both from 0. The first contender changes from
// round to round, as in A B, B A, A B. So other work on the machine affects all of them alike.
func Order(rounds, contenders int) iter.Seq2[int, int] {
	return func(yield func(round, contender int) bool) {
		for round := range rounds {
			for i := range contenders {
				if !yield(round, (round+i)%contenders) {
					return
				}
			}
		}
	}
}

// ByRound returns one value for each round. The function gets the run of a contender, and the run of
// the base in the same round. The speed of a machine drifts, so only runs of one round are compared.
func ByRound[Run any](runs, base []Run, value func(run, base Run) float64) []float64 {
	values := make([]float64, len(runs))
	for round, run := range runs {
		values[round] = value(run, base[round])
	}
	return values
}

// Range writes a median with its range, as in "1.50 (1.25 … 2.00)".
func Range(decimals int, median, low, high float64) string {
	return fmt.Sprintf("%.*f (%.*f … %.*f)", decimals, median, decimals, low, decimals, high)
}

// Table collects rows of cells. The zero value is empty.
type Table struct{ rows []string }

// Add appends a row.
func (t *Table) Add(cells ...string) {
	t.rows = append(t.rows, "  "+strings.Join(cells, "\t")+"\n")
}

// String returns the rows, indented and with aligned columns.
func (t *Table) String() string {
	var b strings.Builder
	columns := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = columns.Write([]byte(strings.Join(t.rows, ""))) // a strings.Builder never fails
	_ = columns.Flush()
	return b.String()
}
