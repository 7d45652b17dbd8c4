package view

import (
	"slices"

	"focus/dataset"
	"focus/rollout"
)

const colourTeacher = "teacher"

// disagreement returns the class of each token by the teacher's logprob minus the policy's. A difference
// of 3 has the strongest colour: one model finds the token 20 times as likely as the other.
func disagreement(s *dataset.Sample) func(i int) int {
	a, ok := s.Arrays.Whole(rollout.ArrayTeacherLogprobs, s.Len())
	if !ok {
		return func(int) int { return level(0) }
	}
	theirs := a.Floats()
	own := s.Logprobs
	if s.AnchorLogprobs != nil {
		own = s.AnchorLogprobs
	}
	return func(i int) int { return level(float64(theirs[i]-own[i]) / 3) }
}

// coloursOf returns the colours that a page with these rows offers.
func coloursOf(rows []*dataset.Sample) []string {
	for _, s := range rows {
		if slices.ContainsFunc(s.Arrays, func(a rollout.Array) bool { return a.Name == rollout.ArrayTeacherLogprobs }) {
			return append(slices.Clip(colours), colourTeacher)
		}
	}
	return colours
}
