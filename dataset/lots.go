package dataset

import "focus/rollout"

// LotInfo describes a lot of the search that a rollout has survived.
type LotInfo struct {
	// Node is the first node after the lot, and Chance the probability that the path went on.
	Node   int32   `json:"node"`
	Chance float64 `json:"chance"`
	// Earned is the reward of the turns before the lot, also of given ones.
	Earned float64 `json:"earned,omitempty"`
	// Weight multiplies the rollout's success and later rewards in a mean. It is 1/Chance, or less if the path has
	// forked after the lot.
	Weight float64 `json:"weight"`
}

// StandsFor returns for how many stopped paths a rollout counts in a success rate, after the lots that it has survived.
func StandsFor(lots []LotInfo) float64 {
	weight := 1.0
	for _, l := range lots {
		weight *= l.Weight
	}
	return weight - 1
}

// standsFor is [StandsFor] for the rollout of a row. It is 0 for a stopped path, which cannot succeed.
func (s *Sample) standsFor() float64 {
	reward, estimated := s.RolloutReward(), s.Info.EstimatedReward
	switch {
	case s.StopReason == rollout.StopLot || reward == nil || estimated == nil:
		return 0
	case s.Info.Lots == nil && *reward != 0:
		// Releases up to 0.8.0 have stored no lots. This is exact unless the turns before a lot have earned a reward.
		return max(0, *estimated / *reward - 1)
	}
	return StandsFor(s.Info.Lots)
}

// IsAbove reports whether the rollout has a reward above a threshold. A path that a lot has stopped never has, because
// nobody knows how it would have ended.
func (e *Entry) IsAbove(threshold float64) bool {
	return e.Scored && e.Reward > threshold && e.Stop != rollout.StopLot
}

// HasLot reports whether a lot has stopped the rollout, or lets it count for stopped ones.
func (e *Entry) HasLot() bool { return e.Stop == rollout.StopLot || e.StandsFor > 0 }

// successesForStopped returns what the rollout adds to a count of successes for the paths that it stands for.
func (e *Entry) successesForStopped() float64 {
	if e.Success() {
		return e.StandsFor
	}
	return 0
}

// markLots marks the first node after each lot that the rollout of a row has survived.
func markLots(s *Sample, at map[int32]*NodeView) {
	for _, l := range s.Info.Lots {
		if n := at[l.Node]; n != nil {
			n.Lot = &l
		}
	}
}
