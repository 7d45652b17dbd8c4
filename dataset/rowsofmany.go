package dataset

import (
	"iter"

	"github.com/apache/arrow/go/v17/arrow"
)

// RowsOfEach is [Run.Rows] for some rollouts of a part, whose indexes must be in ascending order. It yields the rows of
// one rollout at a time, leaves out rollouts without rows, and stops after an error. It reads each record batch that it
// needs once, and holds one at a time.
func (r *Run) RowsOfEach(p *Part, rollouts []int) iter.Seq2[[]*Sample, error] {
	return func(yield func([]*Sample, error) bool) {
		batches, read := r.readerOfRollouts(p, rollouts)
		var rows []*Sample
		for _, batch := range batches {
			found, err := rowsAt(r, *p.Pair.Samples, p.at.Samples, batch, batch+1, read)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, s := range found {
				if len(rows) > 0 && rows[0].RolloutID != s.RolloutID {
					if !yield(rows, nil) {
						return
					}
					rows = nil
				}
				rows = append(rows, s)
			}
		}
		if len(rows) > 0 {
			yield(rows, nil)
		}
	}
}

// readerOfRollouts returns the record batches that can have rows of some rollouts, and a reader of only those rows.
func (r *Run) readerOfRollouts(p *Part, rollouts []int) (batches []int, read batchReader[Sample]) {
	wanted := map[string]bool{}
	next := 0
	for _, i := range rollouts {
		if i >= len(p.at.IDs) {
			continue
		}
		wanted[string(p.at.IDs[i])] = true
		from, to := p.at.batches(i, i+1)
		for next = max(next, from); next < to; next++ {
			batches = append(batches, next)
		}
	}
	return batches, func(rec arrow.Record) rowReader[Sample] {
		ids, readRow := textColumn(rec, rolloutColumn), r.readSamples(rec)
		return func(row int) (*Sample, error) {
			if !wanted[ids.Value(row)] {
				return nil, nil
			}
			return readRow(row)
		}
	}
}
