package rollout

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// These are the names of the per-token arrays that focus knows. A policy may return arrays with other names.
const (
	// ArraySamplingMask is the array that has, for each sampled id, the set of ids that top-k, top-p and min-p kept.
	ArraySamplingMask = "sampling_mask"
	// ArrayRoutedExperts is the array that has, for each id that the model read, the experts that each layer chose. A
	// row has the shape [layers, top k].
	ArrayRoutedExperts = "routed_experts"
	// ArrayTopIDs has, for each sampled id, the most likely ids of the distribution that it was sampled from, best
	// first. It has -1 where nothing was sampled, and after the last id that top-k, top-p and min-p kept.
	ArrayTopIDs = "top_ids"
	// ArrayTopLogprobs has the logprobs of the ids in [ArrayTopIDs], and -Inf for each -1.
	ArrayTopLogprobs = "top_logprobs"
	// ArrayTeacherLogprobs has the teacher's logprob of each sampled id.
	ArrayTeacherLogprobs = "teacher_logprobs"
	// ArrayTeacherTopIDs has the teacher's k most probable ids in the place of each sampled id, best first.
	ArrayTeacherTopIDs = "teacher_top_ids"
	// ArrayTeacherTopLogprobs has the teacher's logprobs of the ids in [ArrayTeacherTopIDs].
	ArrayTeacherTopLogprobs = "teacher_top_logprobs"
)

// ElemType is the type of the numbers of an [Array], by NumPy's name.
type ElemType string

// These are the types that the numbers of an [Array] can have.
const (
	Uint8   ElemType = "uint8"
	Uint16  ElemType = "uint16"
	Int32   ElemType = "int32"
	Float32 ElemType = "float32"
)

// Size returns how many bytes one number of the type takes, and 0 for an unknown type.
func (t ElemType) Size() int {
	switch t {
	case Uint8:
		return 1
	case Uint16:
		return 2
	case Int32, Float32:
		return 4
	}
	return 0
}

// Array has one row of numbers for each id in a range of a sequence. A row is about the id at its own
// position. An Array is immutable.
type Array struct {
	Name string `json:"name"`
	// Start is the position of the first row, counted from the first id of the prompt.
	Start int      `json:"start"`
	Type  ElemType `json:"dtype"`
	// Shape is the shape of one row. It is empty if a row is one number or a set.
	Shape []int `json:"shape,omitempty"`
	// Data has the numbers, little-endian, row after row.
	Data []byte `json:"data"`
	// Ends is nil unless the rows are sets of different size. It then counts the numbers up to the end of each row.
	Ends []int32 `json:"ends,omitzero"`
	// Prompt says that the array also covers the prompt: it has a row for each id that the model read. The last sampled
	// id has no row.
	Prompt bool `json:"prompt,omitempty"`
}

// FloatArray returns an array with a copy of values, which has the rows one after the other.
func FloatArray(name string, start int, values []float32, shape ...int) Array {
	data := make([]byte, 0, 4*len(values))
	for _, v := range values {
		data = binary.LittleEndian.AppendUint32(data, math.Float32bits(v))
	}
	return Array{Name: name, Start: start, Type: Float32, Shape: shape, Data: data}
}

// IntArray returns an int32 array with a copy of values, which has the rows one after the other.
func IntArray(name string, start int, values []int32, shape ...int) Array {
	data := make([]byte, 0, 4*len(values))
	for _, v := range values {
		data = binary.LittleEndian.AppendUint32(data, uint32(v))
	}
	return Array{Name: name, Start: start, Type: Int32, Shape: shape, Data: data}
}

// SetArray returns an array with one set of ids in each row.
func SetArray(name string, start int, sets [][]TokenID) Array {
	a := IntArray(name, start, slices.Concat(sets...))
	a.Ends = make([]int32, len(sets))
	var n int32
	for i, set := range sets {
		n += int32(len(set))
		a.Ends[i] = n
	}
	return a
}

// rowBytes returns the size of one row in bytes. If the rows are sets, it returns the size of one number.
func (a Array) rowBytes() int {
	n := a.Type.Size()
	for _, d := range a.Shape {
		n *= d
	}
	return n
}

// Len returns the number of rows of the array.
func (a Array) Len() int {
	if a.Ends != nil {
		return len(a.Ends)
	}
	return len(a.Data) / max(1, a.rowBytes())
}

// End returns the position in the sequence that follows the array's last row.
func (a Array) End() int { return a.Start + a.Len() }

// offset returns the number of bytes before row i.
func (a Array) offset(i int) int {
	if a.Ends != nil && i > 0 {
		i = int(a.Ends[i-1])
	}
	return i * a.rowBytes()
}

// Cut returns the part of the array that covers the positions [from, to) of the sequence. The result shares Data.
func (a Array) Cut(from, to int) Array {
	i := min(max(from-a.Start, 0), a.Len())
	j := min(max(to-a.Start, i), a.Len())
	out := a
	out.Start = a.Start + i
	out.Data = a.Data[a.offset(i):a.offset(j):a.offset(j)]
	if a.Ends != nil {
		// The ends of the sets count from the first row of the new array. If the ends are [2 3 6], the
		// last two rows get [1 4].
		out.Ends = make([]int32, j-i)
		for k := range out.Ends {
			out.Ends[k] = a.Ends[i+k] - int32(a.offset(i)/a.rowBytes())
		}
	}
	return out
}

// Floats returns a copy of the numbers, or nil if they are not float32.
func (a Array) Floats() []float32 {
	if a.Type != Float32 {
		return nil
	}
	out := make([]float32, len(a.Data)/4)
	for i := range out {
		out[i] = math.Float32frombits(binary.LittleEndian.Uint32(a.Data[4*i:]))
	}
	return out
}

// Ints returns a copy of the numbers, or nil if they are not integers.
func (a Array) Ints() []int32 {
	if a.Type == Float32 || a.Type.Size() == 0 {
		return nil
	}
	out := make([]int32, len(a.Data)/a.Type.Size())
	for i := range out {
		switch a.Type {
		case Uint8:
			out[i] = int32(a.Data[i])
		case Uint16:
			out[i] = int32(binary.LittleEndian.Uint16(a.Data[2*i:]))
		default:
			out[i] = int32(binary.LittleEndian.Uint32(a.Data[4*i:]))
		}
	}
	return out
}

// maxRowBytes is the largest size of one row of an array. It keeps the product of a shape from overflowing.
const maxRowBytes = 1 << 24

// Check returns an error unless the type, the shape and the data of the array fit together. The other
// methods assume that they do.
func (a Array) Check() error {
	size := a.Type.Size()
	if a.Name == "" || a.Start < 0 || a.Start > math.MaxInt32 || size == 0 {
		return fmt.Errorf("array %q starts at %d and has the type %q", a.Name, a.Start, a.Type)
	}
	for _, d := range a.Shape {
		if d < 1 || d > maxRowBytes/size || a.Ends != nil {
			return fmt.Errorf("array %s cannot have rows of the shape %v", a.Name, a.Shape)
		}
		size *= d
	}
	endsAscend := slices.IsSorted(a.Ends) && (len(a.Ends) == 0 || a.Ends[0] >= 0)
	if !endsAscend || a.offset(a.Len()) != len(a.Data) {
		return fmt.Errorf("array %s: %d bytes are not %d rows of %s%v", a.Name, len(a.Data), a.Len(), a.Type, a.Shape)
	}
	return nil
}
