package dataset

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/goccy/go-json"
)

// scan reads the value that a record batch has in one row and column. It copies all
// data unless it borrows, so the batch may be released.
type scan struct {
	rec         arrow.Record
	column, row int
	// borrows says that lists of numbers and JSON stay in the memory of the batch.
	borrows bool
	// err is the first value of the row that its column does not allow.
	err error
}

func (s *scan) array() arrow.Array { return s.rec.Column(s.column) }

func (s *scan) must() arrow.Array {
	a := s.array()
	if a.IsNull(s.row) && s.err == nil {
		s.err = fmt.Errorf("column %s is null: %w", s.rec.ColumnName(s.column), ErrLength)
	}
	return a
}

func (s *scan) text() string { return strings.Clone(s.must().(*array.String).Value(s.row)) }
func (s *scan) int32() int32 { return s.must().(*array.Int32).Value(s.row) }
func (s *scan) int64() int64 { return s.must().(*array.Int64).Value(s.row) }

// flag reads a column with 0 or 1.
func (s *scan) flag() bool {
	v := s.must().(*array.Int8).Value(s.row)
	if v != 0 && v != 1 && s.err == nil {
		s.err = fmt.Errorf("column %s is %d, want 0 or 1: %w", s.rec.ColumnName(s.column), v, ErrMask)
	}
	return v == 1
}

func (s *scan) floatOrNull() *float64 {
	a := s.array().(*array.Float64)
	if a.IsNull(s.row) {
		return nil
	}
	v := a.Value(s.row)
	return &v
}

func (s *scan) list(a arrow.Array) (arrow.Array, int64, int64) {
	l := a.(*array.List)
	if l.ListValues().NullN() > 0 && s.err == nil {
		s.err = fmt.Errorf("column %s has a null in a list: %w", s.rec.ColumnName(s.column), ErrLength)
	}
	from, to := l.ValueOffsets(s.row)
	return l.ListValues(), from, to
}

// keep returns a part of the batch for a row.
func keep[T any](s *scan, values []T) []T {
	if s.borrows {
		return slices.Clip(values)
	}
	return slices.Clone(values)
}

func (s *scan) int32s() []int32 {
	a, from, to := s.list(s.must())
	return keep(s, a.(*array.Int32).Int32Values()[from:to])
}

func (s *scan) int8s() []int8 {
	a, from, to := s.list(s.must())
	return keep(s, a.(*array.Int8).Int8Values()[from:to])
}

func (s *scan) texts() []string {
	a, from, to := s.list(s.must())
	out := make([]string, 0, to-from)
	for i := from; i < to; i++ {
		out = append(out, strings.Clone(a.(*array.String).Value(int(i))))
	}
	return out
}

func (s *scan) floats() []float32 { return s.float32s(s.must()) }

func (s *scan) floatsOrNull() []float32 {
	a := s.array()
	if a.IsNull(s.row) {
		return nil
	}
	return s.float32s(a)
}

func (s *scan) float32s(a arrow.Array) []float32 {
	values, from, to := s.list(a)
	if from == to {
		return []float32{} // nil would be null
	}
	return keep(s, values.(*array.Float32).Float32Values()[from:to])
}

func (s *scan) json() json.RawMessage {
	a := s.array().(*array.String)
	if a.IsNull(s.row) {
		return nil
	}
	if a.ValueLen(s.row) == 0 {
		return json.RawMessage{} // nil would be null
	}
	from := a.ValueOffset(s.row) - a.ValueOffset(0)
	return keep(s, a.ValueBytes()[from:][:a.ValueLen(s.row)])
}

func (s *scan) int32OrNull() *int32 {
	a := s.array().(*array.Int32)
	if a.IsNull(s.row) {
		return nil
	}
	return new(a.Value(s.row))
}

func (s *scan) parent() int32 {
	a := s.array().(*array.Int32)
	if a.IsNull(s.row) {
		return NoParent
	}
	return a.Value(s.row)
}

func (s *scan) instant() time.Time {
	a := s.array().(*array.Timestamp)
	if a.IsNull(s.row) {
		return time.Time{}
	}
	return time.UnixMicro(int64(a.Value(s.row))).UTC()
}

func (s *scan) microseconds() time.Duration { return time.Duration(s.int64()) * time.Microsecond }
