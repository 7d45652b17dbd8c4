package tokenizer

import "slices"

// textTable has the decoded bytes of all ids.
type textTable struct {
	bytes  []byte   // ends with a spare block
	starts []uint32 // by id, and the end of the last
}

// block is longer than nearly all tokens. Copying one takes two instructions and no call.
type block [16]byte

// texts builds the table at its first use.
func (t *Tokenizer) texts() *textTable {
	table := &t.decoded.textTable
	t.decoded.Do(func() {
		table.starts = make([]uint32, t.VocabSize()+1)
		for id := range t.VocabSize() {
			table.bytes = t.appendID(table.bytes, int32(id))
			table.starts[id+1] = uint32(len(table.bytes))
		}
		table.bytes = append(table.bytes, new(block)[:]...)
	})
	return table
}

// span returns where the bytes of an id are. An unknown id has none.
func (t *textTable) span(id int32) (from, to int) {
	if id < 0 || int(id)+1 >= len(t.starts) {
		return 0, 0
	}
	return int(t.starts[id]), int(t.starts[int(id)+1])
}

func (t *textTable) append(dst []byte, ids []int32) []byte {
	at, size := len(dst), 0
	for _, id := range ids {
		from, to := t.span(id)
		size += to - from
	}
	dst = slices.Grow(dst, size)[:at+size]
	for _, id := range ids {
		from, to := t.span(id)
		if to-from <= len(block{}) && at+len(block{}) <= len(dst) {
			text := block(t.bytes[from:])
			*(*block)(dst[at:]) = text // later ids overwrite what is too much
		} else {
			copy(dst[at:], t.bytes[from:to])
		}
		at += to - from
	}
	return dst
}
