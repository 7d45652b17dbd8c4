package search

import (
	"errors"
	"fmt"
	"math"
)

// BestFirst continues the best node of the whole tree by one decision,
// until enough rollouts have ended. By default, the best is the one with the
// highest frontier score of DeepSearch (arXiv 2509.25454):
//
//	λ1·tanh(Q(parent)) + λ2·H̄(edge) + λ3·√(d/D)
//
// Q is the mean return of the parent (or see [Backup]), H̄ the score of the
// edge and d its depth. A term without a number is 0. The paper's descent by
// UCT is not part of this strategy.
type BestFirst struct {
	// Size is the number of rollouts of a tree that are run to their end, also those
	// that failed. Default 8.
	Size int `yaml:"size"`
	// Width is the maximum number of children of a node. Default 4; the paper's is
	// 8.
	Width int `yaml:"width"`
	// Expansions limits the number of expansions, so that a search whose
	// rollouts never end stops too. Default 256.
	Expansions int `yaml:"expansions"`
	// ToEnd runs each expansion to the end of the rollout. Default false: an expansion is one turn or segment.
	ToEnd bool `yaml:"to_end"`
	// Rank says which node is the best. frontier: the one with the highest
	// frontier score of DeepSearch. estimate: the highest estimate of a value model.
	// confidence: the least uncertain. Default frontier.
	Rank Rank `yaml:"rank"`
	// ValueWeight is the weight of the parent's mean return in the frontier score, λ1 in
	// the paper. With 0, the search does not depend on rewards. Default 0.4.
	ValueWeight float64 `yaml:"value_weight"`
	// Backup says how the return of a parent is computed. mean: the mean over its
	// rollouts. deepsearch: as in the paper, only with rank frontier. Default mean.
	Backup Backup `yaml:"backup"`
	// EntropyWeight is the weight of the uncertainty in the frontier score, λ2 in the
	// paper. Default 0.4, as in the paper. The paper's code leaves this term out.
	EntropyWeight float64 `yaml:"entropy_weight"`
	// DepthWeight is the weight of the depth in the frontier score, λ3 in the paper.
	// Default 0.01.
	DepthWeight float64 `yaml:"depth_weight"`
	// Depth is the depth by which the frontier score divides the depth of a node,
	// D in the paper. Default 64.
	Depth int `yaml:"depth"`
	// Score measures H̄ of an edge. For [ByConfidence] it measures the whole
	// path. Default [MeanSurprise].
	Score Uncertainty
	// InFlight is the most expansions at once. With more, each choice knows
	// fewer results. Default 4.
	InFlight int
}

// DefaultBestFirst has the paper's score and a smaller tree.
func DefaultBestFirst() BestFirst {
	return BestFirst{
		Size: 8, Width: 4, Expansions: 256, Rank: ByFrontier, Backup: BackupMean,
		ValueWeight: 0.4, EntropyWeight: 0.4, DepthWeight: 0.01, Depth: 64, Score: MeanSurprise{}, InFlight: 4,
	}
}

// Validate reports every field out of range.
func (c BestFirst) Validate() error {
	errs := []error{
		atLeast(map[string]bound{"size": {c.Size, 1}, "width": {c.Width, 1}, "expansions": {c.Expansions, 1}, "depth": {c.Depth, 1}, "in_flight": {c.InFlight, 1}}),
		limited("expansions", c.Expansions), limited("size", c.Size), c.Rank.validate(ByFrontier, ByEstimate, ByConfidence),
		oneOf("backup", c.Backup, BackupMean, BackupDeepSearch),
	}
	if c.Backup == BackupDeepSearch && c.Rank != ByFrontier {
		errs = append(errs, fmt.Errorf("backup is %s, which needs rank frontier, not %s", c.Backup, c.Rank))
	}
	for _, l := range []struct {
		name string
		v    float64
	}{{"value_weight", c.ValueWeight}, {"entropy_weight", c.EntropyWeight}, {"depth_weight", c.DepthWeight}} {
		if math.IsNaN(l.v) || math.IsInf(l.v, 0) {
			errs = append(errs, fmt.Errorf("%s is %v, must be a number", l.name, l.v))
		}
	}
	if c.Score == nil {
		errs = append(errs, errors.New("score is missing"))
	}
	return errors.Join(errs...)
}

// Strategy returns one pass. The number of rollouts is not known in advance,
// because the expansions may run out first.
func (c BestFirst) Strategy() Strategy {
	return Strategy{Name: "best-first", Credit: "td", PlannedRollouts: c.Size, Passes: []Pass{{Allocator: c, Gate: Gate{InFlight: c.InFlight, Width: c.Width}}}}
}

// Name returns "frontier".
func (BestFirst) Name() string { return "frontier" }

// Traits says that returns and estimates are outcomes. Logprobs and depth are
// not.
func (c BestFirst) Traits() Traits {
	adaptive := c.Rank == ByEstimate || c.Rank == ByFrontier && c.ValueWeight != 0
	logprobs := c.Rank == ByConfidence || c.Rank == ByFrontier && c.EntropyWeight != 0
	return Traits{Inner: true, Hindsight: true, OutcomeAdaptive: adaptive, Values: c.Rank == ByEstimate, Logprobs: logprobs}
}

// score returns the frontier score. A nil argument is a missing number.
func (c BestFirst) score(q, h *float64, depth int) float64 {
	s := c.DepthWeight * math.Sqrt(float64(depth)/float64(c.Depth))
	if q != nil {
		s += c.ValueWeight * math.Tanh(*q)
	}
	if h != nil {
		s += c.EntropyWeight * *h
	}
	return s
}
