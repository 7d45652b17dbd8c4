package dataset

import (
	"crypto/sha256"
	"hash"

	"focus/rollout"
)

// prefixBytes is how much of a SHA-256 is kept: 128 bits.
const prefixBytes = 16

// prefixHash hashes a growing list of ids and gives the hash at each turn. The
// result is the beginning of [rollout.Tokens.Sum] of the same ids.
type prefixHash struct {
	h hash.Hash
	n int
}

func newPrefixHash() *prefixHash { return &prefixHash{h: sha256.New()} }

func (h *prefixHash) extend(ids []rollout.TokenID) {
	h.n += len(ids)
	h.h.Write(littleEndian(ids))
}
