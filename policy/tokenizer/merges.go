package tokenizer

import ()

// merge says that left followed by right becomes id. Merges are applied in the order of
// the file; the rank of a merge is its place in the file.
type merge struct{ left, right, id int32 }

// mergeTable returns, for two neighbours, the id of their merge and its rank.
type mergeTable struct {
	slots []mergeSlot
	shift uint
}

type mergeSlot struct {
	key   uint64 // left<<32 | right, plus one so that zero is an empty slot
	value uint64 // rank<<32 | id, so a smaller value is merged earlier
}

// noMerge is greater than the value of any merge.
const noMerge = ^uint64(0)

// newMergeTable ranks merges by their order, or by their id if rankIsID is set.
func newMergeTable(merges []merge, rankIsID bool) *mergeTable {
	bits := uint(4)
	for 1<<bits < 2*len(merges) {
		bits++
	}
	t := &mergeTable{slots: make([]mergeSlot, 1<<bits), shift: 64 - bits}
	for rank, m := range merges {
		// As in Hugging Face, a pair that is listed twice has its last rank.
		s := t.slot(m.left, m.right)
		s.key = mergeKey(m.left, m.right)
		if rankIsID {
			rank = int(m.id)
		}
		s.value = uint64(rank)<<32 | uint64(uint32(m.id))
	}
	return t
}

func mergeKey(left, right int32) uint64 { return uint64(uint32(left))<<32 | uint64(uint32(right)) + 1 }

func (t *mergeTable) slot(left, right int32) *mergeSlot {
	key := mergeKey(left, right)
	mask := uint64(len(t.slots) - 1)
	// This is Fibonacci hashing: the top bits of the product depend on both halves.
	for i := (key * 0x9E3779B97F4A7C15) >> t.shift; ; i = (i + 1) & mask {
		if s := &t.slots[i]; s.key == key || s.key == 0 {
			return s
		}
	}
}

// find returns the value of a pair; noMerge when the pair has no merge.
func (t *mergeTable) find(left, right int32) uint64 {
	s := t.slot(left, right)
	if s.key == 0 {
		return noMerge
	}
	return s.value
}
