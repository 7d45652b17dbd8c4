package tinylm

import (
	"container/list"
	"sync"
)

// prefixCache keeps the blocks of past and present sequences and finds each position in them by the ids up to it. So
// siblings of a group, later turns of one conversation and replies that begin alike compute a position once, also when
// different workers serve them.
// It is bounded in blocks; the least recently used one goes first. A sequence that uses an evicted block keeps it
// alive itself, so eviction never invalidates anything.
type prefixCache struct {
	size       *cacheSize
	blockBytes int64
	off        bool // not even one block fits

	mu       sync.Mutex
	next     map[link]*block   // which block holds the position that a link leads to
	reserved map[link]struct{} // links to positions that a sequence is computing now
	computed sync.Cond         // some of them are no longer reserved
	lru      list.List         // of *block, most recent first; a block is always ahead of those that continue it
	names    prefix            // blocks named so far
}

// prefix names a sequence of ids by the place of its last id: the number of the block times blockLen, plus the
// position in the block. 0 is the empty sequence. A place is written once, so a name never changes its meaning.
type prefix uint64

// link connects a prefix with the prefix that has one more id.
type link struct {
	from prefix
	id   int32
}

// entry is what the cache stores in a block.
type entry struct {
	name   prefix // that of its first position; 0 before the cache sees it
	parent *block // the block that it continues
	links  []link // those that lead into it
	elem   *list.Element
}

func (p *prefixCache) init(size *cacheSize, blockBytes int) {
	p.size = size
	size.lookAgain()
	p.blockBytes = int64(blockBytes)
	p.off = !size.holds(p.blockBytes)
	p.next, p.reserved = make(map[link]*block), make(map[link]struct{})
	p.computed.L = &p.mu
}

// take lets s go on, through positions that are in the cache already, as far as ids lead. If ids lead further, it
// reserves the next position for s, which must then compute it and call insert. It returns false if another sequence
// has reserved that position.
func (p *prefixCache) take(s *kvCache, ids []int32) bool {
	if p.off {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	before := s.last
	for s.n < len(ids) {
		b := p.next[s.link(ids, s.n)]
		if b == nil {
			break
		}
		s.blocks = append(s.blocks[:s.n/blockLen], b)
		s.last = b
		s.n++
	}
	if s.last != before {
		p.touch(s.last)
	}
	if s.n == len(ids) {
		return true
	}
	l := s.link(ids, s.n)
	if _, taken := p.reserved[l]; taken {
		return false
	}
	p.reserved[l] = struct{}{}
	return true
}

// wait returns when no other sequence has reserved the next position of s.
func (p *prefixCache) wait(s *kvCache, ids []int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := s.link(ids, s.n); ; p.computed.Wait() {
		if _, taken := p.reserved[l]; !taken {
			return
		}
	}
}

// insert keeps the positions of s from first on, which s has just computed, and ends the reservation of the first.
func (p *prefixCache) insert(s *kvCache, ids []int32, first int) {
	if p.off {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.reserved, s.link(ids, first))
	p.computed.Broadcast()
	before := s.last
	for i := first; i < s.n; i++ {
		l, b := s.link(ids, i), s.blocks[i/blockLen]
		if b.elem == nil {
			p.enter(b, s.last)
		}
		p.next[l] = b
		b.links = append(b.links, l)
		s.last = b
	}
	if s.last != before {
		p.touch(s.last)
	}
	for !p.size.holds(int64(p.lru.Len()) * p.blockBytes) {
		p.drop(p.lru.Back().Value.(*block))
	}
}

func (p *prefixCache) enter(b, parent *block) {
	b.elem = p.lru.PushFront(b)
	if b.name == 0 { // it was not evicted while in use
		p.names += blockLen
		b.name, b.parent = p.names, parent
	}
}

// touch moves b and the blocks that lead to it to the front of the list; the first block ends up in front.
func (p *prefixCache) touch(b *block) {
	for ; b != nil; b = b.parent {
		if b.elem != nil {
			p.lru.MoveToFront(b.elem)
		}
	}
}

func (p *prefixCache) drop(b *block) {
	p.lru.Remove(b.elem)
	for _, l := range b.links {
		delete(p.next, l)
	}
	b.elem, b.links = nil, nil
}
