package dataset

import (
	"encoding/binary"
	"io"
	"os"

	"github.com/zeebo/xxh3"
)

// receipt has the hashes that a writer remembers of a shard. A job verifies its shards at its end, and a quick hash
// then shows that the bytes are unchanged, so the slow SHA-256 need not be computed again.
//
// A receipt only saves work: whatever does not match it gets the full check. Nothing matches the zero receipt.
type receipt struct {
	// sha256 and quick are two hashes of the shard's file: the one in the manifest, and one that is much faster to
	// compute.
	sha256 string
	quick  xxh3.Uint128
	// prefixes has, for each row of the shard, a quick hash of its prefix hashes and of the tokens that they cover.
	prefixes []fingerprint
}

// covers reports whether a shard's file is still the one that was written, and whether its entry s in the manifest
// describes that file.
func (r receipt) covers(s Shard, f *os.File) bool {
	if r.sha256 == "" || r.sha256 != s.SHA256 {
		return false
	}
	h := xxh3.New()
	n, err := io.CopyBuffer(h, io.NewSectionReader(f, 0, s.Bytes+1), make([]byte, 1<<17))
	return err == nil && n == s.Bytes && h.Sum128() == r.quick
}

// prefixesOf returns the fingerprint of a row of the shard, or zero if the receipt has none.
func (r receipt) prefixesOf(row int) fingerprint {
	if row >= len(r.prefixes) {
		return fingerprint{}
	}
	return r.prefixes[row]
}

// fingerprint is a quick hash of the prefix hashes of a row, and of all that they were computed from.
type fingerprint = xxh3.Uint128

// fingerprintOf returns the fingerprint of a row without pictures. The hasher ids must already have read the token ids
// before the row's last turn.
func fingerprintOf(ids *xxh3.Hasher, turns []TurnInfo) fingerprint {
	var b []byte
	for _, t := range turns {
		b = binary.LittleEndian.AppendUint64(b[:0], uint64(t.At))
		b = append(b, t.Prefix...)
		_, _ = ids.Write(b) // writing to a hash cannot fail
	}
	return ids.Sum128()
}

// hasFingerprint reports whether a row still has the ids, turns and prefix hashes of a fingerprint.
func (s *Sample) hasFingerprint(f fingerprint) bool {
	turns := s.Info.Turns
	if f == (fingerprint{}) || len(turns) == 0 || len(s.Pictures) > 0 {
		return false
	}
	ids := xxh3.New()
	_, _ = ids.Write(littleEndian(s.TokenIDs[:turns[len(turns)-1].At]))
	return fingerprintOf(ids, turns) == f
}
