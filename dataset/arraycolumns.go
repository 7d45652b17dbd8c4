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

// arrays writes the columns teacher_logprobs and arrays.
func (c *cursor) arrays(s *Sample) {
	teacher, _ := s.Arrays.Whole(rollout.ArrayTeacherLogprobs, s.Len())
	c.floats(teacher.Floats())
	entries := c.list().(*array.StructBuilder)
	for _, name := range s.Arrays.Names() {
		if name == rollout.ArrayTeacherLogprobs {
			continue // the teacher's logprobs have a column of their own
		}
		a, _ := s.Arrays.Whole(name, s.Len())
		shape := shapeOf(a)
		var offsets []int32
		if a.Ends != nil {
			offsets = append([]int32{0}, a.Ends...)
		}
		entries.Append(true)
		f := &cursor{b: entries.FieldBuilder}
		f.text(name)
		f.text(string(a.Type))
		f.int32s(shape)
		f.next().(*array.BinaryBuilder).Append(a.Data)
		f.int32s(offsets)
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

// invalidRows is a number of rows that no array has, so withArray refuses the entry.
const invalidRows = -1

// arrays reads the columns teacher_logprobs and arrays of a row with n tokens.
func (s *scan) arrays(n int) rollout.Arrays {
	var out rollout.Arrays
	if teacher := s.floatsOrNull(); teacher != nil {
		out = s.withArray(out, rollout.FloatArray(rollout.ArrayTeacherLogprobs, 0, teacher), n, n)
	}
	values, from, to := s.list(s.must())
	if from == to {
		return out
	}
	entries := array.RecordFromStructArray(values.(*array.Struct), nil)
	defer entries.Release()
	for i := int(from); i < int(to) && s.err == nil; i++ {
		f := &scan{rec: entries, row: i}
		a := rollout.Array{Name: f.text(), Type: rollout.ElemType(f.text())}
		rows := invalidRows
		if shape := f.int32s(); len(shape) > 0 {
			rows = int(shape[0])
			for _, d := range shape[1:] {
				a.Shape = append(a.Shape, int(d))
			}
		}
		a.Data = bytes.Clone(f.must().(*array.Binary).Value(i))
		// The file does not say which arrays cover the prompt too. They are the only arrays that lack a row for the
		// last token.
		a.Prompt = rows == n-1
		if offsets := f.int32s(); len(offsets) > 0 {
			a.Ends = offsets[1:]
			if offsets[0] != 0 {
				rows = invalidRows
			}
		}
		s.err = f.err
		out = s.withArray(out, a, rows, n)
	}
	return out
}

// withArray appends an array that was read from a shard. It records an error unless the array has the stated number of
// rows, and that number fits the n tokens.
func (s *scan) withArray(to rollout.Arrays, a rollout.Array, rows, n int) rollout.Arrays {
	err := a.Check()
	if err == nil {
		rowsFit := a.Len() == rows && (rows == n || a.Prompt)
		if !rowsFit || slices.Contains(to.Names(), a.Name) {
			err = fmt.Errorf("array %s is there twice, or has a wrong number of rows: %d for %d token_ids", a.Name, a.Len(), n)
		}
	}
	if err != nil && s.err == nil {
		s.err = fmt.Errorf("%w: %w", err, ErrLength)
	}
	return append(to, a)
}
