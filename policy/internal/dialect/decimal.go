package dialect

import (
	"encoding/binary"
	"slices"
	"strconv"

	"focus/rollout"
)

// triples has the text of each number below 1,000: three digits and a comma, as
// the bytes of a uint32. Most bytes of a long request are ids, and two or three
// table look-ups write one id.
var triples = func() (t [1000]uint32) {
	for v := range t {
		text := [4]byte{'0' + byte(v/100), '0' + byte(v/10%10), '0' + byte(v%10), ','}
		t[v] = binary.LittleEndian.Uint32(text[:])
	}
	return t
}()

// widest is the space for any id with its comma, and for the extra bytes that a
// look-up writes.
const widest = len("-2147483648,") + 4

// appendIDs appends each id with a comma after it.
func appendIDs(b []byte, ids []rollout.TokenID) []byte {
	b = slices.Grow(b, (len(ids)+1)*widest)
	out, i := b[:cap(b)], len(b)
	for _, id := range ids {
		v := uint32(id)
		switch {
		case v < 1e3:
			i += writeFirst(out[i:], v) + 1
		case v < 1e6:
			i += writeFirst(out[i:], v/1e3)
			binary.LittleEndian.PutUint32(out[i:], triples[v%1e3])
			i += 4
		default: // no real vocabulary has such ids
			i += len(append(strconv.AppendInt(out[i:i], int64(id), 10), ','))
		}
	}
	return out[:i]
}

// writeFirst writes v, which is below 1,000, without leading zeros and with a
// comma. It returns the number of digits.
func writeFirst(out []byte, v uint32) int {
	n := 3
	if v < 100 {
		n = 2
	}
	if v < 10 {
		n = 1
	}
	binary.LittleEndian.PutUint32(out, triples[v]>>(8*(3-n)))
	return n
}
