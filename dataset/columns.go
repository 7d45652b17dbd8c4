package dataset

import "sync"

// spareColumns recycles the memory of training sequences that have been written. A sequence takes several times as much
// memory as its rollout.
var spareColumns = sync.Pool{New: func() any { return new(columns) }}

// columns is the memory for the per-token lists, such as ids and masks, of all training sequences of one tree.
type columns struct {
	ids    slab[int32]
	masks  slab[int8]
	floats slab[float32]
}

// Recycle lets [Build] use the memory of the rows again. Nobody may read them afterwards, also not
// through a copy of r. To call it is optional.
func (r Rows) Recycle() {
	if c := r.memory; c != nil {
		c.ids.reset()
		c.masks.reset()
		c.floats.reset()
		spareColumns.Put(c)
	}
}

// slab hands out slices of one large array, to save allocations. The zero value has no array, and allocates each slice.
type slab[T any] struct {
	array []T
	// asked counts the items that were requested since the last reset, including the ones that did not fit into the
	// array.
	asked int
}

// take returns a list of n zeros.
func (s *slab[T]) take(n int) []T {
	from := s.asked
	s.asked += n
	if s.array == nil || s.asked > len(s.array) {
		return make([]T, n)
	}
	list := s.array[from:s.asked:s.asked]
	clear(list)
	return list
}

// reset invalidates all slices that the slab has handed out, and makes its array large enough for as many items as they
// had.
func (s *slab[T]) reset() {
	if s.asked > len(s.array) {
		s.array = make([]T, s.asked+s.asked/8)
	}
	s.asked = 0
}
