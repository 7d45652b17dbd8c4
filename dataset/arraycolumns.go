package dataset

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"focus/rollout"
)

// arrayType is the Arrow type of an entry of the column `arrays`.
var arrayType = arrow.StructOf(
	arrow.Field{Name: "name", Type: text},
	// dtype: NumPy's name for the numbers in data, which are little-endian.
	arrow.Field{Name: "dtype", Type: text},
	// shape: the number of rows of the array, and then the shape of one row.
	arrow.Field{Name: "shape", Type: listOf(i32)},
	arrow.Field{Name: "data", Type: arrow.BinaryTypes.Binary},
	// offsets: empty unless each row of the array is a set, as in a sampling mask. Row i then has the numbers from
	// offsets[i] to offsets[i+1].
	arrow.Field{Name: "offsets", Type: listOf(i32)},
)

// arrayEntry is an entry of the column `arrays`.
type arrayEntry struct {
	name, dtype    string
	shape, offsets []int32
	data           []byte
}

var arrayEncoders = bind(arrayType.Fields(), map[string]encoder[arrayEntry]{
	"name":    func(c cell, e arrayEntry) { c.text(e.name) },
	"dtype":   func(c cell, e arrayEntry) { c.text(e.dtype) },
	"shape":   func(c cell, e arrayEntry) { c.int32s(e.shape) },
	"data":    func(c cell, e arrayEntry) { c.bytes(e.data) },
	"offsets": func(c cell, e arrayEntry) { c.int32s(e.offsets) },
})

var arrayDecoders = bind(arrayType.Fields(), map[string]decoder[arrayEntry]{
	"name":    func(c *scan, e *arrayEntry) { e.name = c.text() },
	"dtype":   func(c *scan, e *arrayEntry) { e.dtype = c.text() },
	"shape":   func(c *scan, e *arrayEntry) { e.shape = c.int32s() },
	"data":    func(c *scan, e *arrayEntry) { e.data = bytes.Clone(c.must().(*array.Binary).Value(c.row)) },
	"offsets": func(c *scan, e *arrayEntry) { e.offsets = c.int32s() },
})

func (c cell) teacherLogprobs(s *Sample) {
	teacher, _ := s.Arrays.Whole(rollout.ArrayTeacherLogprobs, s.Len())
	c.floatsOrNull(teacher.Floats())
}

func (c cell) arrays(s *Sample) {
	entries := c.list().(*array.StructBuilder)
	for _, name := range s.Arrays.Names() {
		if name == rollout.ArrayTeacherLogprobs {
			continue // the teacher's logprobs have a column of their own
		}
		a, _ := s.Arrays.Whole(name, s.Len())
		e := arrayEntry{name: name, dtype: string(a.Type), shape: shapeOf(a), data: a.Data}
		if a.Ends != nil {
			e.offsets = append([]int32{0}, a.Ends...)
		}
		encodeEntry(entries, arrayEncoders, e)
	}
}

// reserveArrays allocates the bytes for the arrays of all rows at once. A buffer that grows by doubling
// would take twice the memory.
func reserveArrays(b *array.RecordBuilder, rows []*Sample) {
	size := 0
	for _, s := range rows {
		// Arrow cannot write a column that has capacity but no entry.
		if slices.ContainsFunc(s.Arrays, func(a rollout.Array) bool { return a.Name != rollout.ArrayTeacherLogprobs }) {
			size += s.arrayBytes()
		}
	}
	if size > 0 && size <= math.MaxInt32 {
		entries := b.Field(b.Schema().FieldIndices("arrays")[0]).(*array.ListBuilder).ValueBuilder().(*array.StructBuilder)
		data, _ := arrayType.FieldIdx("data")
		entries.FieldBuilder(data).(*array.BinaryBuilder).ReserveData(size)
	}
}

// shapeOf returns the number of rows of an array, followed by the shape of one row.
func shapeOf(a rollout.Array) []int32 {
	shape := []int32{int32(a.Len())}
	for _, d := range a.Shape {
		shape = append(shape, int32(d))
	}
	return shape
}

// invalidRows is a number of rows that no array has, so addArray refuses the entry.
const invalidRows = -1

// joinArrays makes the arrays of a sample from the columns teacher_logprobs and arrays.
func (s *storedSample) joinArrays() error {
	if s.teacherLogprobs != nil {
		if err := s.addArray(rollout.FloatArray(rollout.ArrayTeacherLogprobs, 0, s.teacherLogprobs), s.Len()); err != nil {
			return err
		}
	}
	for _, e := range s.arrays {
		if err := s.addArray(e.array(s.Len())); err != nil {
			return err
		}
	}
	return nil
}

// array returns the array of an entry in a row with n tokens, and the number of rows that the entry states.
func (e arrayEntry) array(n int) (rollout.Array, int) {
	a := rollout.Array{Name: e.name, Type: rollout.ElemType(e.dtype), Data: e.data}
	rows := invalidRows
	if len(e.shape) > 0 {
		rows = int(e.shape[0])
		for _, d := range e.shape[1:] {
			a.Shape = append(a.Shape, int(d))
		}
	}
	// The file does not say which arrays cover the prompt too. They are the only arrays that lack a row for the
	// last token.
	a.Prompt = rows == n-1
	if len(e.offsets) > 0 {
		a.Ends = e.offsets[1:]
		if e.offsets[0] != 0 {
			rows = invalidRows
		}
	}
	return a, rows
}

// addArray appends an array that was read from a shard. It returns an error unless the array has the stated number of
// rows, and that number fits the tokens.
func (s *storedSample) addArray(a rollout.Array, rows int) error {
	if err := a.Check(); err != nil {
		return fmt.Errorf("%w: %w", err, ErrLength)
	}
	rowsFit := a.Len() == rows && (rows == s.Len() || a.Prompt)
	if !rowsFit || slices.Contains(s.Arrays.Names(), a.Name) {
		return fmt.Errorf("array %s is there twice, or has a wrong number of rows: %d for %d token_ids: %w", a.Name, a.Len(), s.Len(), ErrLength)
	}
	s.Arrays = append(s.Arrays, a)
	return nil
}
