package dataset

import (
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
)

// loans reads rows that share the memory of their Arrow batch, so that long columns need no copy. A row is valid until
// it is given back.
type loans[R any] struct {
	decode func(*scan) rowReader[R]
	// batches has the Arrow batch of each row that has not been given back, oldest first. The entry is nil for a row
	// that is a copy.
	batches []arrow.Record
}

func (l *loans[R]) read(rec arrow.Record) rowReader[R] {
	c := &scan{rec: rec}
	decode := l.decode(c)
	return func(row int) (*R, error) {
		c.borrows = true
		decoded, err := decode(row)
		var lender arrow.Record
		if c.borrows {
			rec.Retain()
			lender = rec
		}
		l.batches = append(l.batches, lender)
		return decoded, err
	}
}

// giveBack releases the oldest n rows, which must not be used afterwards.
func (l *loans[R]) giveBack(n int) {
	for _, rec := range l.batches[:n] {
		if rec != nil {
			rec.Release()
		}
	}
	l.batches = slices.Delete(l.batches, 0, n)
}

// close releases all rows, which must not be used afterwards.
func (l *loans[R]) close() { l.giveBack(len(l.batches)) }
