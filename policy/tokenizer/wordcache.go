package tokenizer

import (
	"hash/maphash"
	"sync/atomic"
)

// wordCache keeps the ids of words. Each word has two of a fixed number of places, and a
// new word pushes the older ones back. So the memory is limited, no lock is needed, and two
// frequent words cannot keep replacing each other.
type wordCache struct {
	seed   maphash.Seed
	places []atomic.Pointer[cachedWord]
}

// cachedWord does not change after it was stored.
type cachedWord struct {
	word string
	ids  []int32
}

const (
	maxCachedWord = 64
	cachePlaces   = 1 << 16 // at most about 8 MB; ordinary text has far fewer different words
)

func newWordCache() *wordCache {
	return &wordCache{seed: maphash.MakeSeed(), places: make([]atomic.Pointer[cachedWord], cachePlaces)}
}

func (c *wordCache) hash(word string) uint64 { return maphash.String(c.seed, word) }

func (c *wordCache) get(hash uint64, word string) ([]int32, bool) {
	for way := range uint64(2) {
		if w := c.places[hash%cachePlaces^way].Load(); w != nil && w.word == word {
			return w.ids, true
		}
	}
	return nil, false
}

func (c *wordCache) put(hash uint64, word string, ids []int32) {
	// Copy the word, so that the cache does not keep the whole text in memory.
	w := &cachedWord{word: string(append([]byte(nil), word...)), ids: append([]int32(nil), ids...)}
	if old := c.places[hash%cachePlaces].Swap(w); old != nil {
		c.places[hash%cachePlaces^1].Store(old)
	}
}
