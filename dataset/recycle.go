package dataset

import (
	"math/bits"
	"sync"
)

// recycled is the allocator for the Arrow batches that are written or verified. Arrow allocates several times the size
// of each batch, and its default allocator leaves all of that to the garbage collector.
var recycled = &recycler{}

// recycler is an Arrow allocator that uses freed buffers again. It is safe for concurrent use.
type recycler struct {
	// free[i] has buffers with a capacity of 1<<i bytes.
	free [bits.UintSize]sync.Pool
}

// sizeClass returns the smallest i with size <= 1<<i. Arrow wants at least 64 bytes, for alignment.
func sizeClass(size int) int { return bits.Len(uint(max(size, 64) - 1)) }

func (r *recycler) Allocate(size int) []byte { return r.Reallocate(size, nil) }

func (r *recycler) Reallocate(size int, b []byte) []byte {
	if size > cap(b) {
		old := b
		b = append(r.take(sizeClass(size)), old...)
		r.Free(old)
	}
	if size > len(b) {
		clear(b[len(b):size]) // clear the new bytes, because Arrow writes padding and the slots of nulls to the file
	}
	return b[:size]
}

func (r *recycler) Free(b []byte) {
	if i := sizeClass(cap(b)); cap(b) == 1<<i {
		r.free[i].Put(&b)
	}
}

// uncleared is an Arrow allocator that does not clear its buffers. It is for a reader, which fills each buffer before
// it uses it.
type uncleared struct{ *recycler }

func (u uncleared) Allocate(size int) []byte { return u.take(sizeClass(size))[:size] }

// take returns an empty buffer of a size class.
func (r *recycler) take(class int) []byte {
	if b, ok := r.free[class].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, 1<<class)
}
