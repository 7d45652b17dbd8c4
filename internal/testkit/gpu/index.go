package gpu

// maxChains bounds the memory of an empty index.
const maxChains = 1 << 18

// index finds blocks by their hash. A full cache removes a block for each that it adds, for which a map
// would need most of the time of a simulation.
type index struct {
	chains []*block
	len    int
	// unused is a chain of removed blocks.
	unused *block
}

func newIndex(size int) index {
	n := 1
	for n < min(2*size, maxChains) {
		n *= 2
	}
	return index{chains: make([]*block, n)}
}

func (x *index) chain(hash uint64) **block { return &x.chains[hash&uint64(len(x.chains)-1)] }

// get returns the block with a hash, or nil.
func (x *index) get(hash uint64) *block {
	b := *x.chain(hash)
	for b != nil && b.hash != hash {
		b = b.next
	}
	return b
}

// add returns a new block.
func (x *index) add(hash uint64) *block {
	b := x.unused
	if b == nil {
		b = new(block)
	}
	x.unused = b.next
	first := x.chain(hash)
	*b = block{hash: hash, next: *first}
	*first = b
	x.len++
	return b
}

func (x *index) remove(b *block) {
	link := x.chain(b.hash)
	for *link != b {
		link = &(*link).next
	}
	*link = b.next
	b.next = x.unused
	x.unused = b
	x.len--
}
