package dataset

import "sync"

// spareColumns has the memory of rows that are written. A row is several times as large as its rollout.
var spareColumns = sync.Pool{New: func() any { return new(columns) }}

// columns is the memory for the lists of one tree that have a value for each token.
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

// slab hands out the parts of one array. The zero value has none, and allocates each list.
type slab[T any] struct {
	array []T
	// asked counts the items since the last reset, also those that did not fit.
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

// reset ends all lists, and makes room for as many items as they had.
func (s *slab[T]) reset() {
	if s.asked > len(s.array) {
		s.array = make([]T, s.asked+s.asked/8)
	}
	s.asked = 0
}
