package dataset

import (
	"cmp"
	"slices"

	"focus/rollout"
)

// arraysOf returns the parts of the per-token arrays, such as routed experts, for one training sequence. The parts
// share their bytes with the turns.
func arraysOf(region rollout.Region) rollout.Arrays {
	var out rollout.Arrays
	for _, t := range region.Turns {
		for _, a := range t.Arrays {
			if !a.Prompt {
				out = append(out, a)
			}
		}
	}
	// An array's rows for the prompt can come from turns of other training sequences, such as the turns before a fold.
	last := region.Turns[len(region.Turns)-1]
	if len(last.Arrays) == 0 && last.Begun > 0 && last.Earlier != nil {
		last = last.Earlier // a last segment without ids had no request, so it has no arrays
	}
	for _, name := range last.Arrays.Names() {
		// A turn has only the rows of an array that no earlier turn had. So the walk goes back, and takes from each
		// part what lies before the rows found so far. After a fold that keeps the first 100 ids, an earlier part with
		// 900 rows gives 100, because its other rows are about ids that are gone.
		until := last.Context.Len()
		for t := last; t != nil; t = t.Earlier {
			for _, a := range slices.Backward(t.Arrays) {
				if a.Prompt && a.Name == name && a.Start < until {
					out = append(out, a.Cut(0, until))
					until = a.Start
				}
			}
		}
	}
	slices.SortStableFunc(out, func(a, b rollout.Array) int { return cmp.Compare(a.Start, b.Start) })
	return out
}

// arrayBytes returns the size of the row's arrays in a batch.
func (s *Sample) arrayBytes() int {
	size := 0
	for _, name := range s.Arrays.Names() {
		perToken := 4 // each token takes at least an offset, if the array's rows are sets
		for _, a := range s.Arrays {
			if a.Name != name {
				continue
			}
			if a.Ends != nil {
				size += len(a.Data)
			} else {
				perToken = max(perToken, len(a.Data)/max(1, a.Len()))
			}
		}
		size += 64 + perToken*s.Len()
	}
	return size
}

// checkArrays checks that the parts of each per-token array of a row can be joined. For the teacher's logprobs, the
// sampling mask and the top logprobs, it also checks the values.
func checkArrays(s *Sample, say say) {
	allJoin := true
	for _, name := range s.Arrays.Names() {
		if !checkArrayParts(s, name, say) {
			allJoin = false
			continue
		}
		switch name {
		case rollout.ArrayTeacherLogprobs:
			a, _ := s.Arrays.Whole(name, s.Len())
			if a.Type != rollout.Float32 || len(a.Data) != 4*s.Len() || a.Ends != nil {
				say(ErrLength, NoTurn, "%s must have one float32 for each token", name)
				continue
			}
			checkLogprobs(name, a.Floats(), s.SampledMask, say)
		case rollout.ArraySamplingMask:
			checkSamplingMask(s, say)
		}
	}
	if allJoin {
		checkTop(s, say)
	}
}

// checkArrayParts reports whether the parts of the named per-token array can be joined to one array.
func checkArrayParts(s *Sample, name string, say say) bool {
	parts := slices.DeleteFunc(slices.Clone(s.Arrays), func(a rollout.Array) bool { return a.Name != name })
	first, end := parts[0], 0
	for _, a := range parts {
		if err := a.Check(); err != nil {
			say(ErrLength, NoTurn, "%v", err)
			return false
		}
		if !sameRowForm(a, first) {
			say(ErrLength, NoTurn, "%s has rows of %s%v and, from %d, rows of %s%v", name, first.Type, first.Shape, a.Start, a.Type, a.Shape)
			return false
		}
		// An array about sampled ids has a gap at each observation. An array of the prompt must have
		// none: the gap would be filled with zeros, which a trainer would read as expert 0.
		overlaps := a.Start < end
		leavesGap := a.Prompt && a.Start > end
		if overlaps || leavesGap || a.End() > s.Len() {
			say(ErrLength, NoTurn, "%s has the rows [%d, %d) after those up to %d, for %d token_ids", name, a.Start, a.End(), end, s.Len())
			return false
		}
		end = a.End()
	}
	if first.Prompt && end != s.Len()-1 {
		say(ErrLength, NoTurn, "%s has %d rows for %d token_ids, want one for each but the last", name, end, s.Len())
		return false
	}
	return true
}

// sameRowForm reports whether two parts of a per-token array have compatible types and shapes.
func sameRowForm(a, b rollout.Array) bool {
	// The types uint8 and uint16 may be mixed, because [rollout.Arrays.Whole] widens uint8 to uint16.
	unsigned := func(a rollout.Array) bool {
		return a.Ends == nil && (a.Type == rollout.Uint8 || a.Type == rollout.Uint16)
	}
	typesFit := a.Type == b.Type || unsigned(a) && unsigned(b)
	return typesFit && slices.Equal(a.Shape, b.Shape) && a.Prompt == b.Prompt && (a.Ends == nil) == (b.Ends == nil)
}

// checkSamplingMask checks that each set of ids in the sampling mask belongs to a sampled token, and contains that
// token.
func checkSamplingMask(s *Sample, say say) {
	a, _ := s.Arrays.Whole(rollout.ArraySamplingMask, s.Len())
	if a.Type != rollout.Int32 || a.Ends == nil {
		say(ErrMask, NoTurn, "%s must have sets of int32", a.Name)
		return
	}
	ids := a.Ints()
	from := int32(0)
	for i, end := range a.Ends {
		// A trainer normalises the probabilities over the set. A token outside its set would have the
		// probability 0. The set of a token that was not sampled, such as one of the prompt, is empty.
		set := ids[from:end]
		if len(set) > 0 && (s.SampledMask[i] == 0 || !slices.Contains(set, s.TokenIDs[i])) {
			say(ErrMask, NoTurn, "%s: token %d at %d was not sampled from its set of %d ids", a.Name, s.TokenIDs[i], i, end-from)
			return
		}
		from = end
	}
}
