package pool

import (
	"sort"

	"focus/rollout"
)

const (
	// block is the number of ids from one key of a prompt to the next.
	block = 32
	// generation is how many keys a member remembers at least: those of 4 million ids.
	generation = 1 << 17
)

// keysOf returns a hash of the session, and one more for each block of the prompt with all before
// it. Without the session, a common system prompt would draw all tasks to one server.
func keysOf(session string, prompt rollout.Tokens) []uint64 {
	const offset, prime = 14695981039346656037, 1099511628211 // of FNV-1a
	h, n := uint64(offset), 0
	for _, c := range []byte(session) {
		h = (h ^ uint64(c)) * prime
	}
	keys := make([]uint64, 0, 1+prompt.Len()/block)
	if session != "" {
		keys = append(keys, h)
	}
	for part := range prompt.Chunks() {
		for _, id := range part {
			h = (h ^ uint64(id)) * prime
			if n++; n%block == 0 {
				keys = append(keys, h)
			}
		}
	}
	return keys
}

// prefixes are the keys of recent prompts. With a key, each map has all keys before it in its prompt.
type prefixes struct{ recent, old map[uint64]bool }

// match returns how many of the keys are known.
func (p *prefixes) match(keys []uint64) int {
	return sort.Search(len(keys), func(i int) bool { return !p.recent[keys[i]] && !p.old[keys[i]] })
}

func (p *prefixes) add(keys []uint64) {
	if p.recent == nil || len(p.recent) >= generation {
		p.recent, p.old = map[uint64]bool{}, p.recent
	}
	for i := len(keys) - 1; i >= 0 && !p.recent[keys[i]]; i-- {
		p.recent[keys[i]] = true
	}
}
