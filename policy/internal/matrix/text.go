package main

import (
	"slices"

	"focus/internal/testkit/gpu"
	"focus/rollout"
)

// text is a simulated prompt: its token ids for the pool, and the hashes of its blocks for the GPU. The tokens of a
// rollout all have one id, which no other rollout uses. The zero text is empty.
type text struct {
	ids    rollout.Tokens
	hashes []uint64
}

// fork returns a copy of a prompt that can grow without changing the original.
func (t text) fork() text { return text{t.ids, slices.Clip(t.hashes)} }

// with returns the prompt t followed by n copies of an id.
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

// request returns a simulated request with the prompt t, whose reply is n copies of an id.
func (t text) request(id rollout.TokenID, n int) *gpu.Request {
	return gpu.NewRequest(t.hashesWith(id, n), t.ids.Len(), n)
}
