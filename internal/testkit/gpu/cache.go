package gpu

import (
	"slices"
	"sort"
)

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
	hash  uint64
	users int
	// before is the block before it in its sequence.
	before       *block
	older, newer *block
	// next is for the index.
	next *block
}

// cache counts in blocks.
type cache struct {
	size int
	// busy counts the full blocks with users, and reserved those that running requests have yet to fill.
	busy, reserved int
	blocks         index
	// idle closes the ring: its newer block is the oldest.
	idle *block
}

func newCache(size int) cache {
	idle := new(block)
	idle.older, idle.newer = idle, idle
	return cache{size: size, blocks: newIndex(size), idle: idle}
}

// freeBlocks returns how many more blocks requests can get. Idle blocks count as free, because they can be evicted.
func (c *cache) freeBlocks() int { return c.size - c.busy - c.reserved }

// found returns how many of the first blocks are there. A block is never evicted before those that follow it.
func (c *cache) found(hashes []uint64) int {
	return sort.Search(len(hashes), func(i int) bool { return c.blocks.get(hashes[i]) == nil })
}

// inUse returns how many of the first blocks have users.
func (c *cache) inUse(hashes []uint64) int {
	return sort.Search(len(hashes), func(i int) bool {
		b := c.blocks.get(hashes[i])
		return b == nil || b.users == 0
	})
}

// acquire returns the blocks of a sequence, given the first ones. It adds a user to each of the others,
// which it makes if necessary.
func (c *cache) acquire(blocks []*block, hashes []uint64) []*block {
	held := len(blocks)
	found := held + c.found(hashes[held:])
	blocks = slices.Grow(blocks, len(hashes)-held)[:len(hashes)]
	if found > held {
		blocks[found-1] = c.blocks.get(hashes[found-1])
	}
	for i := found - 2; i >= held; i-- {
		blocks[i] = blocks[i+1].before
	}
	for i := found; i < len(blocks); i++ {
		blocks[i] = c.blocks.add(hashes[i])
		if i > 0 {
			blocks[i].before = blocks[i-1]
		}
	}
	for _, b := range blocks[held:] {
		if b.newer != nil {
			b.unlink()
		}
		b.users++
		if b.users == 1 {
			c.busy++
		}
	}
	return blocks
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
	for c.blocks.len+c.reserved > c.size && c.idle.newer != c.idle {
		oldest := c.idle.newer
		oldest.unlink()
		c.blocks.remove(oldest)
	}
}

func (b *block) unlink() {
	b.older.newer, b.newer.older = b.newer, b.older
	b.older, b.newer = nil, nil
}
