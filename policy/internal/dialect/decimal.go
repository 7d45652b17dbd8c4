package dialect

import (
	"encoding/binary"
	"slices"
	"strconv"
	"sync"

	"focus/rollout"
)

// decimals has the text of each id of the usual vocabularies, with a comma, as the bytes of one
// word. The last byte is the length. Every turn sends all ids of its conversation again.
var decimals = sync.OnceValue(func() *[1 << 18]uint64 {
	table := new([1 << 18]uint64)
	for id := range table {
		var text [8]byte
		text[7] = byte(len(appendID(text[:0], rollout.TokenID(id))))
		table[id] = binary.LittleEndian.Uint64(text[:])
	}
	return table
})

// appendIDs appends each id with a comma after it.
func appendIDs(b []byte, ids []rollout.TokenID) []byte {
	for len(ids) > 0 {
		if b, ids = appendListed(b, ids); len(ids) > 0 {
			b, ids = appendID(b, ids[0]), ids[1:]
		}
	}
	return b
}

// appendListed appends ids up to the first that is not in decimals, and returns the rest.
func appendListed(b []byte, ids []rollout.TokenID) ([]byte, []rollout.TokenID) {
	table, end := decimals(), len(b)
	b = slices.Grow(b, 8*len(ids))
	for i, id := range ids {
		if uint(id) >= uint(len(table)) {
			return b[:end], ids[i:]
		}
		text := table[id]
		binary.LittleEndian.PutUint64(b[end:end+8:end+8], text)
		end += int(text >> 56)
	}
	return b[:end], nil
}

func appendID(b []byte, id rollout.TokenID) []byte {
	return append(strconv.AppendInt(b, int64(id), 10), ',')
}
