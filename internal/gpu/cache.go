package gpu

import "slices"

// Block is the number of ids that are cached together, as in vLLM.
const Block = 16

// extend returns the hash of a sequence after more ids. The hash of the empty sequence is 0.
func extend(hash uint64, ids []int32) uint64 {
	for _, id := range ids {
		hash = (hash + uint64(id) + 1) * 0x9e3779b97f4a7c15
		hash ^= hash >> 32
	}
	return hash
}

// hashes returns the hash of the sequence up to the end of each full block.
func hashes(ids []int32) []uint64 {
	out := make([]uint64, len(ids)/Block)
	hash := uint64(0)
	for i := range out {
		hash = extend(hash, ids[i*Block:(i+1)*Block])
		out[i] = hash
	}
	return out
}

// block is a full block. While it has no users, it is in the ring of idle blocks.
type block struct {
	hash         uint64
	users        int
	older, newer *block
}

// cache counts in blocks.
type cache struct {
	size int
	// busy counts the full blocks with users, and reserved those that running requests have yet to fill.
	busy, reserved int
	blocks         map[uint64]*block
	// idle closes the ring: its newer block is the oldest.
	idle *block
}

func newCache(size int) cache {
	idle := new(block)
	idle.older, idle.newer = idle, idle
	return cache{size: size, blocks: map[uint64]*block{}, idle: idle}
}

// freeBlocks returns how many more blocks requests can get. Idle blocks count as free, because they can be evicted.
func (c *cache) freeBlocks() int { return c.size - c.busy - c.reserved }

// prefix returns how many of the first blocks are there, and how many of those have users.
func (c *cache) prefix(hashes []uint64) (found, busy int) {
	for _, hash := range hashes {
		b := c.blocks[hash]
		if b == nil {
			break
		}
		found++
		if b.users > 0 {
			busy++
		}
	}
	return found, busy
}

// acquire adds a user to a block, which it makes if necessary.
func (c *cache) acquire(hash uint64) *block {
	b := c.blocks[hash]
	switch {
	case b == nil:
		b = &block{hash: hash}
		c.blocks[hash] = b
	case b.users == 0:
		b.unlink()
	}
	b.users++
	if b.users == 1 {
		c.busy++
	}
	return b
}

// release removes a user from the blocks of a sequence.
func (c *cache) release(blocks []*block) {
	// The last block becomes idle first, and so is evicted first. A block is of no use without those before it.
	for _, b := range slices.Backward(blocks) {
		b.users--
		if b.users == 0 {
			b.older, b.newer = c.idle.older, c.idle
			b.older.newer, b.newer.older = b, b
			c.busy--
		}
	}
}

// evict drops the oldest idle blocks until the cache, with its reserved blocks, fits its size.
func (c *cache) evict() {
	for len(c.blocks)+c.reserved > c.size && c.idle.newer != c.idle {
		oldest := c.idle.newer
		oldest.unlink()
		delete(c.blocks, oldest.hash)
	}
}

func (b *block) unlink() {
	b.older.newer, b.newer.older = b.newer, b.older
	b.older, b.newer = nil, nil
}
