package dataset

import (
	"fmt"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
)

// bind returns the function of each field, in the order of the fields. So only the schema knows positions, and a
// column that an older format lacks is neither written nor read.
//
// The fields are those of schema.go, because a reader refuses a file with others. One without a function is a fault of
// this package.
func bind[F any](fields []arrow.Field, byName map[string]F) []F {
	bound := make([]F, len(fields))
	for i, field := range fields {
		f, ok := byName[field.Name]
		if !ok {
			panic(fmt.Sprintf("dataset: the column or field %s has no %T: add it to the map of that type", field.Name, f))
		}
		bound[i] = f
	}
	return bound
}

// encoder writes the value that a row has in one column.
type encoder[R any] func(cell, R)

// encodeRow appends a row to a batch, or the fields of an entry to a list of structs.
func encodeRow[R any](column func(int) array.Builder, bound []encoder[R], row R) {
	for i, encode := range bound {
		encode(cell{column(i)}, row)
	}
}

// encodeEntry appends an entry to a list of structs.
func encodeEntry[E any](entries *array.StructBuilder, bound []encoder[E], entry E) {
	entries.Append(true)
	encodeRow(entries.FieldBuilder, bound, entry)
}

// decoder reads one column into a row. It must not depend on what other decoders have read.
type decoder[R any] func(*scan, *R)

// decodeRow reads all columns of a row.
func decodeRow[R any](s *scan, bound []decoder[R], row int, into *R) error {
	s.row = row
	s.err = nil
	for i, decode := range bound {
		s.column = i
		decode(s, into)
	}
	return s.err
}

// decodeEntries reads a list of structs. It returns nil for an empty list.
func decodeEntries[E any](s *scan, bound []decoder[E]) []E {
	values, from, to := s.list(s.must())
	if from == to {
		return nil
	}
	fields := &scan{rec: array.RecordFromStructArray(values.(*array.Struct), nil)}
	defer fields.rec.Release()
	var out []E
	for row := int(from); row < int(to) && s.err == nil; row++ {
		var entry E
		out = append(out, entry)
		s.err = decodeRow(fields, bound, row, &out[len(out)-1])
	}
	return out
}

// rowReader reads a row of one record batch.
type rowReader[R any] func(row int) (*R, error)

// batchReader finds its columns in a record batch, and returns the reader of the rows.
type batchReader[R any] func(arrow.Record) rowReader[R]

// textColumn returns a column of texts that all formats have.
func textColumn(rec arrow.Record, name string) *array.String {
	return rec.Column(rec.Schema().FieldIndices(name)[0]).(*array.String)
}

// rowsWhere reads only the rows that have this text in a column. It gives nil for all others.
func rowsWhere[R any](column, text string, read batchReader[R]) batchReader[R] {
	return func(rec arrow.Record) rowReader[R] {
		texts := textColumn(rec, column)
		readRow := read(rec)
		return func(row int) (*R, error) {
			if texts.Value(row) != text {
				return nil, nil
			}
			return readRow(row)
		}
	}
}
