package tinylm

import (
	"math"
	"slices"
)

// Top-k and top-p keep a prefix of the ids in the order of their ranks. Sorting a real vocabulary would cost more than
// the model does. So a histogram finds the bucket of similar weights where the prefix ends, and only that is sorted.

// rank orders ids with positive weights: the highest weight first, and the lowest id among equal weights.
type rank uint64

func rankOf(id int, weight float32) rank { return rank(^math.Float32bits(weight))<<32 | rank(id) }

func (r rank) weight() float64 { return float64(math.Float32frombits(^uint32(r >> 32))) }

const (
	bucketShift = 20 // a bucket is the exponent of a float32 and its next three bits
	buckets     = 1 << (31 - bucketShift)
)

// bucketOf returns the bucket of the histogram that a positive sampling weight falls into. A higher bucket has higher
// weights.
func bucketOf(weight float32) int { return int(math.Float32bits(weight) >> bucketShift) }

// filter sets the sampling weight of each id that min-p, top-k or top-p drops to 0. The order is the same as in vLLM:
// temperature, min-p, top-k, and then top-p over the ids that top-k has kept.
func (s *sampler) filter() {
	if s.sampling.MinP > 0 {
		for id, w := range s.weight {
			if float64(w) < s.sampling.MinP { // the weights are scaled so that the highest is 1
				s.weight[id] = 0
			}
		}
	}
	if s.sampling.TopK > 0 {
		s.dropAfter(s.lastOfTopK())
	}
	if s.sampling.TopP > 0 && s.sampling.TopP < 1 {
		last, certain := s.lastOfTopP()
		if !certain {
			last = s.lastOfTopPBySorting()
		}
		s.dropAfter(last)
	}
}

// dropAfter sets the sampling weight of each id that ranks after last to 0.
func (s *sampler) dropAfter(last rank) {
	weights := s.weight
	for id, w := range weights {
		bits := math.Float32bits(w) // with an integer the compiler needs no branch, which would often be mispredicted
		if rankOf(id, w) > last {
			bits = 0
		}
		weights[id] = math.Float32frombits(bits)
	}
}

// lastOfTopK returns the last rank that top-k keeps.
func (s *sampler) lastOfTopK() rank {
	var counts [buckets]int
	for _, w := range s.weight {
		if w > 0 {
			counts[bucketOf(w)]++
		}
	}
	left := s.sampling.TopK
	for b := buckets - 1; b >= 0; b-- {
		if counts[b] >= left {
			return s.sorted(b, b)[left-1]
		}
		left -= counts[b]
	}
	return math.MaxUint64
}

// lastOfTopP returns the last rank that top-p keeps, without sorting all ids. It adds the weights in another order than
// lastOfTopPBySorting, so certain is false if a sum is within the rounding error of the goal. Four equal weights with a
// top-p of 0.5 are such a case.
func (s *sampler) lastOfTopP() (last rank, certain bool) {
	var masses [buckets]float64
	for _, w := range s.weight {
		if w > 0 {
			masses[bucketOf(w)] += float64(w)
		}
	}
	total := s.total()
	goal := s.sampling.TopP * total
	// A sum of n weights is off by about n·2^-53 of the total at most, and both this function and lastOfTopPBySorting
	// compare two such sums.
	doubt := float64(len(s.weight)) * 0x1p-50 * total
	mass := 0.0
	b := buckets - 1
	for ; b > 0 && mass+masses[b] < goal; b-- {
		mass += masses[b]
	}
	for _, r := range s.sorted(b, b) {
		before := mass
		mass += r.weight()
		if mass >= goal {
			return r, goal-before > doubt && mass-goal > doubt
		}
	}
	return 0, false
}

// lastOfTopPBySorting returns the first rank at which the sum of the weights reaches TopP of their total.
func (s *sampler) lastOfTopPBySorting() rank {
	ranks := s.sorted(0, buckets-1)
	var total, mass float64
	for _, r := range ranks {
		total += r.weight()
	}
	for _, r := range ranks {
		mass += r.weight()
		if mass >= s.sampling.TopP*total {
			return r
		}
	}
	return math.MaxUint64
}

// sorted returns the sorted ranks of the ids in the histogram's buckets from low to high, inclusive. The result is
// valid until the next call.
func (s *sampler) sorted(low, high int) []rank {
	s.ranks = s.ranks[:0]
	for id, w := range s.weight {
		// One comparison checks both ends, so that the processor predicts the branch.
		if uint(bucketOf(w)-low) <= uint(high-low) && w > 0 {
			s.ranks = append(s.ranks, rankOf(id, w))
		}
	}
	slices.Sort(s.ranks)
	return s.ranks
}
