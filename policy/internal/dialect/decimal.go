package dialect

import (
	"encoding/binary"
	"slices"
	"strconv"
	"sync"

	"focus/rollout"
)

// decimals is a table of the decimal texts of the token ids that usual vocabularies have. An entry packs the digits and
// a comma into one uint64, whose top three bits are the length. The table saves time because every turn sends all ids
// of its conversation again.
var decimals = sync.OnceValue(func() *[1 << 18]uint64 {
	table := new([1 << 18]uint64)
	for id := range table {
		var text [8]byte
		text[7] = byte(len(appendID(text[:0], rollout.TokenID(id)))) << 5
		table[id] = binary.LittleEndian.Uint64(text[:])
	}
	return table
})

// appendIDs appends each token id in decimal, with a comma after it.
func appendIDs(b []byte, ids []rollout.TokenID) []byte {
	for len(ids) > 0 {
		b, ids = appendListed(b, ids)
		if len(ids) > 0 {
			b = appendID(b, ids[0])
			ids = ids[1:]
		}
	}
	return b
}

// appendListed appends token ids from the table decimals, four at a time. It stops when fewer than four ids are left or
// the table lacks one of the next four, and returns the remaining ids.
func appendListed(b []byte, ids []rollout.TokenID) ([]byte, []rollout.TokenID) {
	table := decimals()
	end := len(b)
	b = slices.Grow(b, 8*len(ids))
	for ; len(ids) >= 4 && uint(ids[0]|ids[1]|ids[2]|ids[3]) < uint(len(table)); ids = ids[4:] {
		out := (*[32]byte)(b[end : end+32])
		n := uint64(0)
		put := func(text uint64) {
			binary.LittleEndian.PutUint64(out[n:n+8], text)
			n += text >> 61
		}
		first := table[ids[0]]
		second := table[ids[1]]
		third := table[ids[2]]
		fourth := table[ids[3]]
		put(first)
		put(second)
		put(third)
		put(fourth)
		end += int(n)
	}
	return b[:end], ids
}

func appendID(b []byte, id rollout.TokenID) []byte {
	return append(strconv.AppendInt(b, int64(id), 10), ',')
}
