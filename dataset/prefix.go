package dataset

import (
	"crypto/sha256"
	"encoding"
	"encoding/binary"
	"encoding/hex"
	"hash"

	"focus/rollout"
)

// prefixBytes is how much of a SHA-256 is kept: 128 bits.
const prefixBytes = 16

// prefixHash hashes a growing list of ids and pictures, and gives the hash at each turn. The
// result is the beginning of [rollout.Tokens.Sum] of the same tokens.
type prefixHash struct {
	h hash.Hash
	n int
	// pictures counts the pictures, and pictureSum is a hash of them and their places.
	pictures   int
	pictureSum [sha256.Size]byte
}

func newPrefixHash() *prefixHash { return &prefixHash{h: sha256.New()} }

func (h *prefixHash) extend(ids []rollout.TokenID) {
	h.n += len(ids)
	h.h.Write(littleEndian(ids))
}

func (h *prefixHash) addPicture(p PictureSpan) {
	text := binary.LittleEndian.AppendUint64(h.pictureSum[:], uint64(p.Start))
	text = binary.LittleEndian.AppendUint64(text, uint64(p.End()))
	h.pictureSum = sha256.Sum256(append(text, p.SHA256...))
	h.pictures++
}

// hex returns the hash so far, in the short form of the rows.
func (h *prefixHash) hex() string {
	whole := h.h
	if h.pictures > 0 {
		// More ids follow, so the pictures go into a copy. A SHA-256 can always save and load its state.
		state, _ := h.h.(encoding.BinaryMarshaler).MarshalBinary()
		whole = sha256.New()
		_ = whole.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
		whole.Write([]byte{0})
		whole.Write(h.pictureSum[:])
	}
	return hex.EncodeToString(whole.Sum(nil)[:prefixBytes])
}
