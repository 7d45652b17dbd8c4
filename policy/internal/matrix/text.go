package main

import (
	"slices"

	"focus/internal/gpu"
	"focus/rollout"
)

// text is a prompt: its ids for the pool, and the hashes of its blocks for the GPU. Each rollout repeats an id
// of its own. The zero text is empty.
type text struct {
	ids    rollout.Tokens
	hashes []uint64
}

// fork returns a text that can grow apart from t.
func (t text) fork() text { return text{t.ids, slices.Clip(t.hashes)} }

// with returns t and then n times an id.
func (t text) with(id rollout.TokenID, n int) text {
	return text{t.ids.Append(slices.Repeat([]rollout.TokenID{id}, n)...), t.hashesWith(id, n)}
}

func (t text) hashesWith(id rollout.TokenID, n int) []uint64 {
	hashes := t.hashes
	for len(hashes) < (t.ids.Len()+n)/blockSize {
		var hash uint64
		if len(hashes) > 0 {
			hash = hashes[len(hashes)-1]
		}
		hash = (hash + uint64(id) + 1) * 0x9e3779b97f4a7c15
		hashes = append(hashes, hash^hash>>32)
	}
	return hashes
}

// request returns a request whose reply is n times an id.
func (t text) request(id rollout.TokenID, n int) *gpu.Request {
	return gpu.NewRequest(t.hashesWith(id, n), t.ids.Len(), n)
}
