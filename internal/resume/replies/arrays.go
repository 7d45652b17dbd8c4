package replies

import (
	"bytes"
	"encoding/binary"

	"focus/rollout"
)

// Flags of an array.
const (
	flagSets = 1 << iota
	flagPrompt
)

// appendArrays appends the parts of arrays to b.
func appendArrays(b []byte, arrays rollout.Arrays) []byte {
	b = binary.AppendUvarint(b, uint64(len(arrays)))
	for _, a := range arrays {
		var flags byte
		if a.Ends != nil {
			flags |= flagSets
		}
		if a.Prompt {
			flags |= flagPrompt
		}
		b = append(b, flags)
		b = appendString(b, a.Name)
		b = appendString(b, string(a.Type))
		b = binary.AppendUvarint(b, uint64(a.Start))
		b = binary.AppendUvarint(b, uint64(len(a.Shape)))
		for _, d := range a.Shape {
			b = binary.AppendUvarint(b, uint64(d))
		}
		if a.Ends != nil {
			b = binary.AppendUvarint(b, uint64(len(a.Ends)))
			// The size of each set is stored instead of its end, because small numbers take fewer bytes.
			var before int32
			for _, end := range a.Ends {
				b = binary.AppendUvarint(b, uint64(end-before))
				before = end
			}
		}
		b = binary.AppendUvarint(b, uint64(len(a.Data)))
		b = append(b, a.Data...)
	}
	return b
}

// arrays reads what appendArrays wrote.
func (r *reader) arrays() rollout.Arrays {
	var out rollout.Arrays
	for range r.length(6) {
		flags := r.byte()
		a := rollout.Array{Prompt: flags&flagPrompt != 0}
		a.Name = r.string()
		a.Type = rollout.ElemType(r.string())
		a.Start = int(r.uvarint())
		for range r.length(1) {
			a.Shape = append(a.Shape, int(r.uvarint()))
		}
		if flags&flagSets != 0 {
			a.Ends = make([]int32, r.length(1))
			var end int32
			for i := range a.Ends {
				end += int32(r.uvarint())
				a.Ends[i] = end
			}
		}
		a.Data = bytes.Clone(r.take(r.length(1)))
		if a.Check() != nil {
			r.b = nil
			r.bad = true
			return nil
		}
		out = append(out, a)
	}
	return out
}
