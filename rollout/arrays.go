package rollout

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"
)

// Arrays are the parts of the arrays of one sequence. Parts with the same name are in the order of their
// positions and do not overlap. Branches share the bytes of their common parts.
type Arrays []Array

// Names returns the sorted names of the arrays, each once.
func (as Arrays) Names() []string {
	var names []string
	for _, a := range as {
		if !slices.Contains(names, a.Name) {
			names = append(names, a.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Whole joins all parts of the named array into one array for a sequence of n ids. The result has n rows,
// or n-1 if the array covers the prompt. A position without a part has zeros or an empty set, or the
// fillers of [ArrayTopIDs] and [ArrayTopLogprobs]. Parts of uint8 are widened if others have uint16.
func (as Arrays) Whole(name string, n int) (Array, bool) {
	parts := slices.DeleteFunc(slices.Clone(as), func(a Array) bool { return a.Name != name })
	if len(parts) == 0 {
		return Array{}, false
	}
	out := parts[0]
	if out.Prompt {
		// The model never reads the last id that it samples, so that id has no row.
		n = max(0, n-1)
	}
	if len(parts) == 1 && out.Start == 0 && out.Len() == n {
		return out, true
	}
	if slices.ContainsFunc(parts, func(a Array) bool { return a.Type == Uint16 }) {
		out.Type = Uint16
	}
	out.Start = 0
	if out.Ends != nil {
		return joinSets(out, parts, n), true
	}
	out.Data = filled(out, n*out.rowBytes())
	for _, p := range parts {
		p = p.Cut(0, n)
		into := out.Data[min(p.Start, n)*out.rowBytes():]
		if p.Type == out.Type {
			copy(into, p.Data)
			continue
		}
		for i, v := range p.Data {
			binary.LittleEndian.PutUint16(into[2*i:], uint16(v))
		}
	}
	return out, true
}

// filled returns size bytes of the number that the array has where no part covers it.
func filled(a Array, size int) []byte {
	// Zeros would say that id 0 had the probability 1.
	switch {
	case a.Name == ArrayTopIDs && a.Type == Int32:
		return bytes.Repeat(IntArray(a.Name, 0, []int32{-1}).Data, size/4)
	case a.Name == ArrayTopLogprobs && a.Type == Float32:
		return bytes.Repeat(FloatArray(a.Name, 0, []float32{float32(math.Inf(-1))}).Data, size/4)
	}
	return make([]byte, size)
}

func joinSets(out Array, parts Arrays, n int) Array {
	size := 0
	for _, p := range parts {
		size += len(p.Data)
	}
	out.Data = make([]byte, 0, size)
	out.Ends = make([]int32, n)
	for _, p := range parts {
		p = p.Cut(0, n)
		for i, end := range p.Ends {
			out.Ends[p.Start+i] = int32(len(out.Data)/out.rowBytes()) + end
		}
		out.Data = append(out.Data, p.Data...)
	}
	// A position that no part covers still has the end 0. It gets the end of the row before it, so its set is empty.
	for i := 1; i < n; i++ {
		out.Ends[i] = max(out.Ends[i], out.Ends[i-1])
	}
	return out
}

// Held finds the array rows that a server need not send again. It returns the earlier turn that has rows for the
// longest beginning of the prompt, and the number of these rows. The results are for [SamplingParams].ArraysFrom and
// [Turn].Earlier. backward walks the turns from the newest.
func Held(backward iter.Seq[*Turn], prompt Tokens) (earlier *Turn, rows int) {
	newest := true
	for t := range backward {
		if !slices.ContainsFunc(t.Arrays, func(a Array) bool { return a.Prompt }) {
			continue
		}
		shared := 0
		continues := prompt.HasPrefix(t.Context)
		if continues {
			shared = t.Context.Len()
		} else if newest {
			// A fold or a template has rewritten the end of the context. The rows of the ids before
			// the first difference are still right, for example the rows of the system message.
			shared = t.Context.CommonPrefix(prompt)
		}
		// The count leaves out two ids. The earlier turn has no row for its last sampled id, and a server always
		// returns the row of the prompt's last id.
		if n := min(shared, t.Context.Len()-1, prompt.Len()-1); n > rows {
			earlier, rows = t, n
		}
		newest = false
		if continues {
			break
		}
	}
	return earlier, rows
}
