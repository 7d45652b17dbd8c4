package job

import (
	"fmt"

	"focus/dataset"
	"focus/internal/task/largevalue"
)

// costlyCopies is the size in bytes above which the run may warn that the training sequences of one group repeat their
// task's large columns.
const costlyCopies = 1 << 20

// These constants estimate the size of a stored training sequence: the bytes for each token, for each turn, and for the
// sequence itself.
const (
	tokenBytes = 18
	turnBytes  = 400
	rowBytes   = 600
)

// copiesWarning returns a warning if most bytes of a group are copies of its task's large columns, and these copies
// exceed costlyCopies. Otherwise the result is empty.
func (p *Plan) copiesWarning(rows []*dataset.Sample) string {
	if len(rows) == 0 {
		return ""
	}
	task := rows[0].Info.Task
	copies := len(rows) - 1
	if copies*(len(task.Truth)+len(task.Meta)) <= costlyCopies {
		return "" // an ordinary group is spared the cost of hashing its columns
	}
	_, values := largevalue.Task{Truth: task.Truth, Meta: task.Meta}.Cut()
	large := 0
	for _, v := range values {
		large += len(v.JSON)
	}
	small := len(task.Truth) + len(task.Meta) - large
	others := large
	for _, s := range rows {
		others += rowBytes + small + tokenBytes*s.Len() + turnBytes*len(s.Info.Turns) + len(s.Messages) + len(s.Tools)
		for _, a := range s.Arrays {
			others += len(a.Data)
		}
	}
	if copies*large <= max(costlyCopies, others) {
		return ""
	}
	return fmt.Sprintf("each of the %d training sequences of task %q repeats its large columns. The copies take %.1f MiB, which is most of the group. "+
		"In a new run, set %s", len(rows), rows[0].TaskID, float64(copies*large)/(1<<20), p.worded("`output.large_columns: once`"))
}
