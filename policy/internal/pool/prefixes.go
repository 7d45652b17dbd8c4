package pool

import (
	"slices"

	"focus/rollout"
)

const (
	// block is the number of ids from one key of a prompt to the next. It is the pool's own unit, and
	// need not be that of a server.
	block = 64
	// keysPerGeneration is how many keys a member remembers at least: those of 4 million ids.
	keysPerGeneration = 1 << 16

	// These are the constants of the hash FNV-1a.
	fnvOffset = 14695981039346656037
	fnvPrime  = 1099511628211
)

// appendKeys returns all keys of a prompt, given its first ones. A key is the hash of a block and of all ids
// and pictures before it, as in vLLM 0.32.0 (hash_block_tokens in v1/core/kv_cache_utils.py).
func appendKeys(keys []uint64, prompt rollout.Tokens) []uint64 {
	hash := uint64(fnvOffset)
	if len(keys) > 0 {
		hash = keys[len(keys)-1]
	}
	at := len(keys) * block
	pictures := prompt.Pictures(at)
	keys = slices.Grow(keys, prompt.Len()/block-len(keys))
	end := 0
	for chunk := range prompt.Chunks() { // a copy of the new ids would be garbage in each turn
		start := end
		end += len(chunk)
		for at < end {
			blockEnd := (len(keys) + 1) * block
			// Two pictures of one size have the same ids. Each counts in the block in which it begins.
			for ; len(pictures) > 0 && pictures[0].Start < blockEnd; pictures = pictures[1:] {
				if pictures[0].Start >= at {
					hash = (hash ^ saltOf(pictures[0].SHA256)) * fnvPrime
				}
			}
			next := min(end, blockEnd)
			hash = hashOn(hash, chunk[at-start:next-start])
			at = next
			if at == blockEnd {
				keys = append(keys, hash)
			}
		}
	}
	return keys
}

// hashOn continues a hash with ids.
func hashOn(hash uint64, ids []rollout.TokenID) uint64 {
	for _, id := range ids {
		hash = (hash ^ uint64(id)) * fnvPrime
	}
	return hash
}

// saltOf returns the hash of a name, or 0 if it is empty.
func saltOf(name string) (hash uint64) {
	for _, c := range []byte(name) {
		hash = (hash ^ fnvOffset ^ uint64(c)) * fnvPrime
	}
	return hash
}

// prefixes is the set of the keys of recent prompts. Each key is mixed with the salt of its task: otherwise a
// common system prompt would draw all tasks to one server.
//
// When recent is full it becomes old, and what was old is forgotten. A map that has a key also has all
// keys before it, and the salt itself.
type prefixes struct {
	recent, old map[uint64]bool
	// recentSalts and oldSalts have the salts in each of them.
	recentSalts, oldSalts []uint64
	// matched is the last result of [Member.seenBlocks]. Each change of the maps drops it.
	matched lastSearch
}

// seenBlocks returns the match of c with the prefixes of a member that has seen its task.
func (m *Member[S]) seenBlocks(c *Conversation[S]) int {
	seen := &m.seen
	if seen.matched.request != c.requestOrder {
		seen.matched = lastSearch{request: c.requestOrder, result: seen.match(c.task.salt, c.keys)}
	}
	return seen.matched.result
}

func (p *prefixes) has(key uint64) bool { return p.recent[key] || p.old[key] }

// match returns how many of the keys are known, and one more if the task has a name. The salt must be known.
func (p *prefixes) match(salt uint64, keys []uint64) int {
	known := leading(len(keys), func(i int) bool { return p.has(keys[i] ^ salt) })
	if salt != 0 {
		// A prompt of 50 tokens has no key, but should still go where its siblings went.
		known++
	}
	return known
}

// see adds the prompt of c to the member's prefixes.
func (m *Member[S]) see(c *Conversation[S]) {
	seen, salt := &m.seen, c.task.salt
	seen.matched = lastSearch{}
	if seen.recent == nil || len(seen.recent) >= keysPerGeneration {
		m.forgetOld()
	}
	if !seen.has(salt) {
		m.pool.seenBy[salt] = append(m.pool.seenBy[salt], m)
	}
	if !seen.recent[salt] {
		seen.recent[salt] = true
		seen.recentSalts = append(seen.recentSalts, salt)
	}
	// The keys before a known one are known too, so a turn costs only its new keys.
	for i := len(c.keys) - 1; i >= 0 && !seen.recent[c.keys[i]^salt]; i-- {
		seen.recent[c.keys[i]^salt] = true
	}
}

// forgetOld forgets the member's old prefixes, and makes the recent ones old.
func (m *Member[S]) forgetOld() {
	seenBy := m.pool.seenBy
	for _, salt := range m.seen.oldSalts {
		if m.seen.recent[salt] {
			continue
		}
		seenBy[salt] = slices.DeleteFunc(seenBy[salt], func(o *Member[S]) bool { return o == m })
		if len(seenBy[salt]) == 0 {
			delete(seenBy, salt)
		}
	}
	m.seen = prefixes{recent: map[uint64]bool{}, old: m.seen.recent, oldSalts: m.seen.recentSalts}
}

// forgetPrefixes forgets the member's prefixes of both generations.
func (m *Member[S]) forgetPrefixes() {
	m.forgetOld()
	m.forgetOld()
}
