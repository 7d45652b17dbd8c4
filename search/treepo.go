package search

import (
	"errors"
	"fmt"
	"math"
	"strings"
)

// TreePO samples replies one segment at a time (arXiv 2508.17445). Every path
// that has not ended forks after each segment, and the forks of paths that
// ended go to the others. It uses no outcomes. It needs decisions with a
// limited number of tokens.
//
// The authors' code always starts two paths, and gives the remainder of a level
// to its last path. examples/methods/treepo.py follows that code.
type TreePO struct {
	// Size is the number of rollouts of a tree, also those that failed. Default
	// 16.
	Size int `yaml:"size"`
	// FirstMin is the minimum number of children of the root, which is random. Default
	// 2.
	FirstMin int `yaml:"first_min"`
	// FirstMax is the maximum number of children of the root, which is random. Default
	// 8.
	FirstMax int `yaml:"first_max"`
	// Fork is the number of children of a path after each segment. Default 2.
	Fork int `yaml:"fork"`
	// Depth is the last segment with forks. After it, a path is run to its
	// end in one edge; the paper stops it there. Default 14.
	Depth int `yaml:"depth"`
	// Allocation distributes the children of a segment over the paths: fixed_avg gives
	// each path the same number, uncertain gives more to paths with a high score, and
	// confident to paths with a low one. Default fixed_avg.
	Allocation Allocation `yaml:"allocation"`
	// Score ranks the paths for [Uncertain] and [Confident]. Default
	// [MeanSurprise], over all ids of the path.
	Score Uncertainty
	// Temperature divides the scores, in nats, before the children are distributed.
	// Default 1.
	Temperature float64 `yaml:"temperature"`
}

// Allocation says which paths get more children.
type Allocation string

const (
	// FixedAvg gives all paths the same number. A remainder goes to the first
	// ones.
	FixedAvg Allocation = "fixed_avg"
	// Uncertain gives more children to paths with high scores, by softmax.
	Uncertain Allocation = "uncertain"
	// Confident gives more children to paths with low scores, by softmax.
	Confident Allocation = "confident"
)

// DefaultTreePO has the values that the paper's recipe names.
func DefaultTreePO() TreePO {
	return TreePO{Size: 16, FirstMin: 2, FirstMax: 8, Fork: 2, Depth: 14, Allocation: FixedAvg, Score: MeanSurprise{}, Temperature: 1}
}

// Validate reports every field out of range.
func (c TreePO) Validate() error {
	errs := []error{
		atLeast(map[string]bound{"size": {c.Size, 1}, "first_min": {c.FirstMin, 1}, "first_max": {c.FirstMax, c.FirstMin}, "fork": {c.Fork, 1}, "depth": {c.Depth, 1}}),
		limited("size", c.Size), limited("first_max", c.FirstMax), limited("fork", c.Fork),
	}
	if c.Allocation != FixedAvg && c.Allocation != Uncertain && c.Allocation != Confident {
		errs = append(errs, fmt.Errorf("allocation is %q, must be one of %s", c.Allocation, strings.Join([]string{string(FixedAvg), string(Uncertain), string(Confident)}, ", ")))
	}
	if !(c.Temperature > 0) || math.IsInf(c.Temperature, 0) {
		errs = append(errs, fmt.Errorf("temperature is %v, must be above 0", c.Temperature))
	}
	if c.Score == nil {
		errs = append(errs, errors.New("score is missing"))
	}
	return errors.Join(errs...)
}

// Strategy returns one pass.
func (c TreePO) Strategy() Strategy {
	return Strategy{Name: "treepo", Credit: "subgroup", Passes: []Pass{{Allocator: c}}, Rollouts: c.Size, PlannedRollouts: c.Size}
}

// Name returns "fixed_width".
func (TreePO) Name() string { return "fixed_width" }

// Traits says that it forks within replies. It uses which paths ended, and
// logprobs, but no rewards.
func (c TreePO) Traits() Traits {
	return Traits{Inner: true, Segments: true, Hindsight: true, Logprobs: c.Allocation == Uncertain || c.Allocation == Confident}
}

// Open starts a pass.
func (c TreePO) Open(v *View) Selector {
	if c.Score == nil {
		c.Score = DefaultTreePO().Score
	}
	return &treePOSelector{TreePO: c, v: v, queue: queue{view: v}}
}

// weights returns the share of each path. All are equal if one has no score.
func (c TreePO) weights(paths []*Node) []float64 {
	out := make([]float64, len(paths))
	sign := map[Allocation]float64{Uncertain: 1, Confident: -1}[c.Allocation]
	for i, n := range paths {
		if sign == 0 {
			continue
		}
		h, ok := c.Score.Score(n.State.Turns())
		if !ok {
			clear(out)
			break
		}
		out[i] = sign * h / c.Temperature
	}
	return softmax(out)
}

// softmax replaces x by its softmax.
func softmax(x []float64) []float64 {
	most, sum := math.Inf(-1), 0.0
	for _, v := range x {
		most = max(most, v)
	}
	for i, v := range x {
		x[i] = math.Exp(v - most)
		sum += x[i]
	}
	for i := range x {
		x[i] /= sum
	}
	return x
}
