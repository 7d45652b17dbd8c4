package dataset

import "focus/rollout"

// noteEarned writes [VolatileInfo].Earned of a row with these turns. It writes nothing if earned is nil.
func (s *Sample) noteEarned(turns []*rollout.Turn, earned map[*rollout.Turn]float64) {
	if earned == nil {
		return
	}
	n := len(turns)
	for n > 1 && earned[turns[n-1]] == earned[turns[n-2]] {
		n--
	}
	sums := make([]float64, n)
	for i := range sums {
		sums[i] = earned[turns[i]]
	}
	s.volatile().Earned = sums
}
