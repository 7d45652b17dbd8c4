package rollout

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"slices"
)

// TokenID is the index of a token in the vocabulary.
type TokenID = int32

// Tokens is an immutable sequence of token ids. A sequence that was made by
// Append shares its prefix with the original. The zero Tokens is empty.
//
// Tokens also know which ids stand for which picture. Two pictures of one size have the same ids, so
// comparisons and hashes cover the pictures too. A slice of ids does not.
type Tokens struct {
	ids   List[TokenID]
	spans *spanList
}

// NewTokens returns a sequence with a copy of ids.
func NewTokens(ids ...TokenID) Tokens { return Tokens{}.Append(ids...) }

// Append returns t followed by ids, which are copied.
func (t Tokens) Append(ids ...TokenID) Tokens { return Tokens{t.ids.Append(ids...), t.spans} }

// Len is the number of ids.
func (t Tokens) Len() int { return t.ids.Len() }

// At returns the id at i.
func (t Tokens) At(i int) TokenID { return t.ids.At(i) }

// Truncate returns the first n ids. They are shared, not copied. See [Tokens.CutsPicture] for an n
// within a picture.
func (t Tokens) Truncate(n int) Tokens { return Tokens{t.ids.Truncate(n), t.spans.truncate(n)} }

// From returns the ids from position from to the end. Do not write to the
// result.
func (t Tokens) From(from int) []TokenID { return t.ids.From(from) }

// AppendTo appends all ids to dst.
func (t Tokens) AppendTo(dst []TokenID) []TokenID { return t.ids.AppendTo(dst) }

// Slice returns a copy of the ids.
func (t Tokens) Slice() []TokenID { return t.ids.AppendTo(nil) }

// Chunks walks the chunks of the sequence from first to last. An encoder can
// cache its result for each chunk. Do not write to a chunk.
func (t Tokens) Chunks() iter.Seq[[]TokenID] { return t.ids.Chunks() }

// All walks the ids with their positions.
func (t Tokens) All() iter.Seq2[int, TokenID] { return t.ids.All() }

// HasPrefix reports whether t begins with p. It skips memory that t and p share,
// so usually it compares only the new ids.
func (t Tokens) HasPrefix(p Tokens) bool {
	if p.Len() > t.Len() {
		return false
	}
	head := t.Truncate(p.Len())
	return (head.spans == p.spans || head.spans.hash() == p.spans.hash()) && equalIDs(head.ids, p.ids)
}

// Equal reports whether t and u hold the same ids and pictures.
func (t Tokens) Equal(u Tokens) bool { return t.Len() == u.Len() && t.HasPrefix(u) }

// equalIDs compares two lists of equal length from the end. It stops at the
// first chunk that both share, because everything before it is shared too.
func equalIDs(a, b List[TokenID]) bool {
	ca, cb, end := a.cover(), b.cover(), a.n
	for ca != cb {
		lo := max(ca.start, cb.start)
		if !slices.Equal(ca.items[lo-ca.start:end-ca.start], cb.items[lo-cb.start:end-cb.start]) {
			return false
		}
		if ca.start == lo {
			ca = ca.parent
		}
		if cb.start == lo {
			cb = cb.parent
		}
		end = lo
	}
	return true
}

// Sum is the SHA-256 of the ids as little-endian int32. If there are pictures, a hash of them follows the ids.
func (t Tokens) Sum() [sha256.Size]byte {
	h := sha256.New()
	buf := make([]byte, 0, 1024)
	for part := range t.Chunks() {
		for _, id := range part {
			buf = binary.LittleEndian.AppendUint32(buf, uint32(id))
			if len(buf) == cap(buf) {
				h.Write(buf)
				buf = buf[:0]
			}
		}
	}
	h.Write(buf)
	if t.spans != nil {
		// The byte makes a length that no list of ids has.
		h.Write([]byte{0})
		h.Write(t.spans.sum[:])
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// Hash returns a 64-bit hash of the ids and pictures. Equal sequences have equal hashes,
// however they were made. The hash of a shared prefix is computed once, so the time
// depends on the new ids only.
func (t Tokens) Hash() uint64 {
	h := hashOf(t.ids.cover(), t.Len())
	if t.spans != nil {
		h ^= binary.LittleEndian.Uint64(t.spans.sum[:])
	}
	return h
}

// hashOf hashes the ids up to position end, which is in c.
func hashOf(c *chunk[TokenID], end int) uint64 {
	if c == nil {
		return hashSeed
	}
	whole := end == c.start+len(c.items)
	if h := c.after.Load(); whole && h != 0 {
		return h
	}
	h := c.before.Load()
	if h == 0 {
		h = hashOf(c.parent, c.start)
		c.before.Store(h)
	}
	for _, id := range c.items[:end-c.start] {
		h = (h ^ uint64(uint32(id))) * hashFactor
		h ^= h >> 32
	}
	if whole {
		c.after.Store(h)
	}
	return h
}

const (
	hashSeed = 0x2545F4914F6CDD1D
	// hashFactor is 2^64 divided by the golden ratio. It spreads the ids over the
	// upper bits, so that two different ids in a row never cancel each other.
	hashFactor = 0x9E3779B97F4A7C15
)
