package tinylm

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
)

// reader reads tensors and keeps the first error. It holds only a few rows beside the result.
type reader struct {
	tensors    map[string]tensor
	arithmetic form
	buffer     []byte
	err        error
}

// part names a tensor that gives rows to a matrix.
type part struct {
	name string
	rows int
}

// find returns a tensor of exactly this shape.
func (r *reader) find(name string, shape ...int) tensor {
	t, ok := r.tensors[name]
	switch {
	case r.err != nil:
	case !ok:
		r.err = fmt.Errorf("%w: no tensor %s", ErrSafetensors, name)
	case !slices.Equal(t.Shape, shape):
		r.err = fmt.Errorf("%w: tensor %s has shape %v, but config.json needs %v", ErrSafetensors, name, t.Shape, shape)
	case t.width() == 0:
		r.err = fmt.Errorf("%w: tensor %s has type %s, only F32, BF16 and F16 are supported", ErrSafetensors, name, t.DType)
	}
	return t
}

// raw returns the bytes of n values of t, which are valid until the next call.
func (r *reader) raw(t tensor, first, n int) []byte {
	size := n * int(t.width())
	r.buffer = slices.Grow(r.buffer[:0], size)[:size]
	if r.err == nil {
		_, r.err = io.ReadFull(io.NewSectionReader(t.values, int64(first)*int64(t.width()), int64(size)), r.buffer)
	}
	return r.buffer
}

func (r *reader) vector(name string, n int) []float32 {
	t := r.find(name, n)
	if r.err != nil {
		return nil
	}
	v := make([]float32, n)
	t.decode(v, r.raw(t, 0, n))
	return v
}

// matrix stacks tensors with n columns. They stay bfloat16 if all are.
func (r *reader) matrix(n int, parts ...part) matrix {
	f := r.arithmetic | paired
	rows := 0
	for _, p := range parts {
		if r.find(p.name, p.rows, n).DType != bfloat16 {
			f = r.arithmetic
		}
		rows += p.rows
	}
	if r.err != nil {
		return matrix{}
	}
	m := newMatrix(f, rows, n)
	at := 0
	for _, p := range parts {
		r.fill(&m, at, r.tensors[p.name])
		at += p.rows
	}
	return m
}

// fill copies t to the rows of m that begin with at.
func (r *reader) fill(m *matrix, at int, t tensor) {
	values := make([]float32, m.n)
	for first := 0; first < t.Shape[0]; first += m.width() {
		rows := min(m.width(), t.Shape[0]-first)
		for row := range slices.Chunk(r.raw(t, first*m.n, rows*m.n), m.n*int(t.width())) {
			if m.form&paired != 0 {
				m.setHalves(at, row)
			} else {
				t.decode(values, row)
				m.setRow(at, values)
			}
			at++
		}
	}
}

// setRow sets a row of a matrix that is not paired.
func (m *matrix) setRow(r int, values []float32) {
	w, lane := m.place(r)
	for k, v := range values {
		w[k][lane] = v
	}
}

// setHalves sets a row of a paired matrix to little-endian bfloat16. Rows must be set in ascending order.
func (m *matrix) setHalves(r int, raw []byte) {
	w, lane := m.place(r)
	for k := range w {
		bits := uint32(binary.LittleEndian.Uint16(raw[2*k : 2*k+2]))
		pair := &w[k][lane&(lanes-1)]
		if lane >= lanes {
			bits = bits<<16 | math.Float32bits(*pair)
		}
		*pair = math.Float32frombits(bits)
	}
}
