package pool

import (
	"slices"

	"focus/rollout"
)

const (
	// block is the number of tokens of a prompt that get one hash. It is the pool's own unit, and can differ from a
	// server's block size.
	block = 64
	// keysPerGeneration is the least number of block hashes that the pool remembers for a server. They cover 4 million
	// tokens.
	keysPerGeneration = 1 << 16

	// These are the constants of the hash FNV-1a.
	fnvOffset = 14695981039346656037
	fnvPrime  = 1099511628211
)

// appendKeys returns the keys of all whole blocks of a prompt, given the keys of its first blocks. A key is the hash of
// a block and of all ids and pictures before it, as in vLLM 0.32.0 (hash_block_tokens in v1/core/kv_cache_utils.py).
func appendKeys(keys []uint64, prompt rollout.Tokens) []uint64 {
	hash := uint64(fnvOffset)
	if len(keys) > 0 {
		hash = keys[len(keys)-1]
	}
	at := len(keys) * block
	pictures := prompt.Pictures(at)
	keys = slices.Grow(keys, prompt.Len()/block-len(keys))
	end := 0
	for chunk := range prompt.Chunks() { // read in place, because a copy of the new ids would be garbage in each turn
		start := end
		end += len(chunk)
		for at < end {
			blockEnd := (len(keys) + 1) * block
			// Two images of one size have the same token ids. So each image's own hash is mixed into the block in which
			// it begins.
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

// hashOn continues an FNV-1a hash with some token ids.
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

// prefixes is the set of the block hashes (keys) of the prompts that a server got recently. Each key is mixed with the
// salt of its task, which is the hash of the task's name: otherwise a common system prompt would draw all tasks to one
// server.
//
// When recent is full it becomes old, and what was old is forgotten. A map that has a key also has all keys before it,
// and the salt itself.
type prefixes struct {
	recent, old map[uint64]bool
	// recentSalts and oldSalts list the salts of the tasks that have keys in the maps recent and old.
	recentSalts, oldSalts []uint64
	// matched caches the last result of [Member.seenBlocks]. Each change of the maps clears it.
	matched lastSearch
}

// seenBlocks returns how much of the prompt of c the server has seen, as [prefixes.match] counts it. The server must
// have seen the task of c.
func (m *Member[S]) seenBlocks(c *Conversation[S]) int {
	seen := &m.seen
	if seen.matched.request != c.requestOrder {
		seen.matched = lastSearch{request: c.requestOrder, result: seen.match(c.task.salt, c.keys)}
	}
	return seen.matched.result
}

func (p *prefixes) has(key uint64) bool { return p.recent[key] || p.old[key] }

// match returns how many blocks at the start of a prompt are in the set, plus one if the task has a name. The task's
// salt must be in the set.
func (p *prefixes) match(salt uint64, keys []uint64) int {
	known := leading(len(keys), func(i int) bool { return p.has(keys[i] ^ salt) })
	if salt != 0 {
		// A prompt of 50 tokens has no whole block, but should still go to the server that got the other rollouts of
		// its task.
		known++
	}
	return known
}

// see records that the server has seen the prompt of c.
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
	// Walk backwards to the first known block hash. All hashes before it are known too, so a turn costs only its new
	// blocks.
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

// forgetPrefixes forgets all prefixes that the server has seen, both the recent and the old ones.
func (m *Member[S]) forgetPrefixes() {
	m.forgetOld()
	m.forgetOld()
}
