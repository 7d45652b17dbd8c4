package dataset

import (
	"errors"
	"fmt"
	"slices"

	"focus/internal/turn/logprobs"
	"focus/rollout"
)

// checkTop checks that the arrays top_ids and top_logprobs of a row fit its tokens, their logprobs and their sampling
// mask. The parts of all arrays must have passed their checks.
func checkTop(s *Sample, say say) {
	ids, hasIDs := s.Arrays.Whole(rollout.ArrayTopIDs, s.Len())
	values, hasValues := s.Arrays.Whole(rollout.ArrayTopLogprobs, s.Len())
	if !hasIDs && !hasValues {
		return
	}
	typesFit := ids.Type == rollout.Int32 && values.Type == rollout.Float32 && !ids.Prompt && !values.Prompt
	if !typesFit || len(ids.Shape) != 1 || !slices.Equal(ids.Shape, values.Shape) {
		say(ErrLength, NoTurn, "top_ids and top_logprobs must both be there, with equally many int32 and float32 for each token")
		return
	}
	top := logprobs.Top{K: ids.Shape[0], IDs: ids.Ints(), Logprobs: values.Floats()}
	mask, _ := s.Arrays.Whole(rollout.ArraySamplingMask, s.Len())
	for i := range s.Len() {
		if err := checkTopOfToken(s, i, top.Row(i), mask); err != nil {
			say(ErrLogprob, NoTurn, "top_logprobs of token %d at %d: %v", s.TokenIDs[i], i, err)
			return
		}
	}
}

// checkTopOfToken checks the top logprobs of the token at position i. mask is the row's sampling mask, if it has one.
func checkTopOfToken(s *Sample, i int, row logprobs.TopRow, mask rollout.Array) error {
	kept := row.Kept()
	// A greedy turn has no top logprobs. Only a row without common sampling parameters can have such a turn.
	mayBeGreedy := s.Sampling == nil
	switch {
	case len(kept) == 0 && (s.SampledMask[i] == 0 || mayBeGreedy):
		return row.CheckFillers()
	case s.SampledMask[i] == 0:
		return errors.New("it has some, but was not sampled")
	}
	if set := mask.Cut(i, i+1).Ints(); len(set) > 0 {
		slices.Sort(set)
		for _, id := range kept {
			if _, found := slices.BinarySearch(set, id); !found {
				return fmt.Errorf("id %d is not in the sampling mask", id)
			}
		}
	}
	return row.Check(logprobs.Candidate{ID: s.TokenIDs[i], Logprob: s.Logprobs[i]})
}
