package tinylm

import (
	"bufio"
	"fmt"
	"io"
	"slices"
)

// reader reads the tensors of a checkpoint into matrices, and keeps the first error. It buffers only a few rows in
// addition to the result.
type reader struct {
	tensors    map[string]tensor
	adapter    *adapter
	arithmetic form
	buffer     []byte
	err        error
}

// part names one of the tensors that are stacked into a matrix, with its number of rows.
type part struct {
	name string
	rows int
}

// find returns the tensor with a name. It records an error unless the tensor has exactly this shape and a supported
// type.
func (r *reader) find(name string, shape ...int) tensor {
	t, ok := r.tensors[name]
	switch {
	case r.err != nil:
	case !ok:
		r.err = fmt.Errorf("%w: no tensor %s", ErrSafetensors, name)
	case !slices.Equal(t.Shape, shape):
		r.err = fmt.Errorf("%w: tensor %s has shape %v, but config.json needs %v", ErrSafetensors, name, t.Shape, shape)
	}
	return r.readable(name, t)
}

// readable returns a tensor with a position of its own in the file. It records an error if the type is not supported.
func (r *reader) readable(name string, t tensor) tensor {
	switch {
	case r.err != nil:
	case t.width() == 0:
		r.err = fmt.Errorf("%w: tensor %s has type %s, only F32, BF16 and F16 are supported", ErrSafetensors, name, t.DType)
	default:
		t.values = io.NewSectionReader(t.values, 0, t.values.Size())
	}
	return t
}

// next returns the next n bytes, which are valid until the next call.
func (r *reader) next(from io.Reader, n int) []byte {
	r.buffer = slices.Grow(r.buffer[:0], n)[:n]
	if r.err == nil {
		_, r.err = io.ReadFull(from, r.buffer)
	}
	return r.buffer
}

func (r *reader) vector(name string, n int) []float32 { return r.values(r.find(name, n)) }

func (r *reader) values(t tensor) []float32 {
	if r.err != nil {
		return nil
	}
	n := int(t.values.Size()) / int(t.width())
	v := make([]float32, n)
	t.decode(v, r.next(t.values, n*int(t.width())))
	return v
}

// matrix stacks tensors with n columns into one matrix. The matrix stays in bfloat16 if all the tensors are, unless
// an adapter changes it: bfloat16 would round a small update away.
func (r *reader) matrix(n int, parts ...part) matrix {
	var tensors []tensor
	var updates []*update
	wide := false
	rows := 0
	for _, p := range parts {
		t, u := r.find(p.name, p.rows, n), r.updateOf(p.name, p.rows, n)
		tensors, updates = append(tensors, t), append(updates, u)
		wide = wide || t.DType != bfloat16 || u != nil
		rows += p.rows
	}
	switch {
	case r.err != nil:
		return matrix{}
	case wide:
		return r.wideMatrix(rows, n, tensors, updates)
	}
	return r.pairedMatrix(rows, n, tensors)
}

func (r *reader) wideMatrix(rows, n int, tensors []tensor, updates []*update) matrix {
	m := newMatrix(r.arithmetic, rows, n)
	row := make([]float32, n)
	at := 0
	for i, t := range tensors {
		values := bufio.NewReaderSize(t.values, 64<<10)
		for j := range t.Shape[0] {
			t.decode(row, r.next(values, n*int(t.width())))
			updates[i].addTo(row, j)
			m.setRow(at, row)
			at++
		}
	}
	return m
}

func (r *reader) pairedMatrix(rows, n int, tensors []tensor) matrix {
	m := newMatrix(r.arithmetic|paired, rows, n)
	var each []io.Reader
	for _, t := range tensors {
		each = append(each, t.values)
	}
	values := io.MultiReader(each...)
	for first := 0; first < rows; first += m.width() {
		m.setPanel(first, r.next(values, min(m.width(), rows-first)*2*n))
	}
	return m
}
