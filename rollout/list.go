package rollout

import (
	"iter"
	"slices"
	"sync/atomic"
)

// List is an immutable sequence. A list that was made by Append shares its
// prefix with the original. The zero List is empty.
//
// A List is a chain of chunks that point at their parents. Reading from the end
// is cheap; the time of At grows with the number of chunks after the item.
type List[T any] struct {
	tip *chunk[T]
	n   int
}

// chunk holds the items at positions start, start+1, … of every list that
// contains it.
type chunk[T any] struct {
	parent *chunk[T]
	start  int
	items  []T
	// before and after are the hashes up to the first and the last item of the chunk.
	// 0 is not computed yet. Only [Tokens.Hash] uses them.
	before, after atomic.Uint64
}

// Len is the number of items.
func (l List[T]) Len() int { return l.n }

// Append returns l followed by items, which are copied.
func (l List[T]) Append(items ...T) List[T] {
	if len(items) == 0 {
		return l
	}
	c := newChunk[T](len(items))
	c.parent, c.start = l.cover(), l.n
	return List[T]{tip: c, n: l.n + copy(c.items, items)}
}

// newChunk returns a chunk of n items. Most chunks of messages and turns have one item. It
// shares the chunk's allocation, so the garbage collector has one object less to find.
func newChunk[T any](n int) *chunk[T] {
	if n > 1 {
		return &chunk[T]{items: make([]T, n)}
	}
	one := new(struct {
		c    chunk[T]
		item [1]T
	})
	one.c.items = one.item[:]
	return &one.c
}

// cover returns the chunk that holds the last item of l; nil when l is empty.
func (l List[T]) cover() *chunk[T] {
	c := l.tip
	for c != nil && c.start >= l.n {
		c = c.parent
	}
	return c
}

// Truncate returns the first n items. It panics when n is out of range.
func (l List[T]) Truncate(n int) List[T] {
	if n < 0 || n > l.n {
		panic("rollout: List.Truncate out of range")
	}
	cut := List[T]{tip: l.tip, n: n}
	cut.tip = cut.cover()
	return cut
}

// At returns the item at i. It panics when i is out of range.
func (l List[T]) At(i int) T {
	if i < 0 || i >= l.n {
		panic("rollout: List.At out of range")
	}
	c := l.tip
	for c.start > i {
		c = c.parent
	}
	return c.items[i-c.start]
}

// From returns the items from position from to the end. The result may share
// memory with the list: do not write to it.
func (l List[T]) From(from int) []T {
	if from < 0 || from > l.n {
		panic("rollout: List.From out of range")
	}
	if from == l.n {
		return nil
	}
	c := l.cover()
	if c.start <= from {
		return c.items[from-c.start : l.n-c.start : l.n-c.start]
	}
	out := make([]T, l.n-from)
	l.fill(out, from)
	return out
}

// AppendTo appends all items to dst.
func (l List[T]) AppendTo(dst []T) []T {
	at := len(dst)
	dst = slices.Grow(dst, l.n)[:at+l.n]
	l.fill(dst[at:], 0)
	return dst
}

// fill copies the items from position from to the end into out.
func (l List[T]) fill(out []T, from int) {
	end := l.n
	for c := l.cover(); c != nil && end > from; c = c.parent {
		lo := max(c.start, from)
		copy(out[lo-from:], c.items[lo-c.start:end-c.start])
		end = c.start
	}
}

// All walks the items from first to last with their positions.
func (l List[T]) All() iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		i := 0
		for part := range l.Chunks() {
			for _, item := range part {
				if !yield(i, item) {
					return
				}
				i++
			}
		}
	}
}

// Backward walks the items from last to first. It allocates nothing.
func (l List[T]) Backward() iter.Seq[T] {
	return func(yield func(T) bool) {
		end := l.n
		for c := l.cover(); c != nil; c = c.parent {
			for i := end - c.start - 1; i >= 0; i-- {
				if !yield(c.items[i]) {
					return
				}
			}
			end = c.start
		}
	}
}

// Chunks walks the chunks of the list from first to last. Do not write to them.
func (l List[T]) Chunks() iter.Seq[[]T] {
	return func(yield func([]T) bool) { l.cover().walk(l.n, yield) }
}

// walk yields the chunks before c, and then c up to position end. It returns false if yield
// did. Each call reverses a fixed number of chunks, so it allocates nothing.
func (c *chunk[T]) walk(end int, yield func([]T) bool) bool {
	var parts [32][]T
	n := 0
	for ; c != nil && n < len(parts); c, n = c.parent, n+1 {
		parts[n], end = c.items[:end-c.start], c.start
	}
	more := c == nil || c.walk(end, yield)
	for ; more && n > 0; n-- {
		more = yield(parts[n-1])
	}
	return more
}

// Shares reports whether the first n items of l and m are in the same memory.
// When it returns false, the items may still be equal.
func (l List[T]) Shares(m List[T], n int) bool {
	if n > l.n || n > m.n {
		return false
	}
	return n == 0 || l.Truncate(n).tip == m.Truncate(n).tip
}
