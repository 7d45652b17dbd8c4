package tally

import (
	"fmt"
	"math"
)

// Gradient says what the advantages can teach a trainer. The warnings about waste and bias read it.
type Gradient struct {
	// Shapes says how well those trees use their sampling.
	Shapes Shapes `json:"tree_shapes,omitzero"`
	// Twins says where the rewards of `search: pairs` are decided.
	Twins Twins `json:"twins,omitzero"`
	// Scales has the ranges of the groups that GRPO has divided.
	Scales Scales `json:"reward_ranges,omitempty"`
	// Risks counts the groups with each possible cause of a biased gradient.
	Risks map[Risk]int `json:"bias_risks,omitempty"`
}

func (g *Gradient) add(o *Gradient) {
	g.Shapes.add(o.Shapes)
	g.Twins.add(o.Twins)
	sum((*map[int]int)(&g.Scales), o.Scales)
	sum(&g.Risks, o.Risks)
}

// Shapes says how much of their sampling the trees of a run put to use. It has only trees with a trained rollout,
// and no plain groups.
type Shapes struct {
	Trees int `json:"trees"`
	// Forks counts the nodes below the root at which rollouts part that are not compared apart.
	Forks int `json:"forks"`
	// Rollouts counts the trained rollouts. Effective adds up (Σw)² / Σw² of each tree, over their weights w.
	Rollouts  int     `json:"rollouts"`
	Effective float64 `json:"effective_rollouts"`
	// Tokens counts the sampled tokens. Uncompared counts those that no reward could have compared with others:
	// on the only trunk of a tree, on an unfinished path, or in a pruned rollout.
	Tokens     int64 `json:"tokens"`
	Uncompared int64 `json:"uncompared_tokens"`
	// RootWeight adds up the weights of the roots, and RootRollouts the rollouts that share them: all that are not
	// compared apart. AsPlanned counts the trees in which the two are equal.
	RootWeight   int `json:"root_weight"`
	RootRollouts int `json:"root_rollouts"`
	AsPlanned    int `json:"trees_as_planned"`
}

func (s *Shapes) add(o Shapes) {
	s.Trees += o.Trees
	s.Forks += o.Forks
	s.Rollouts += o.Rollouts
	s.Effective += o.Effective
	s.Tokens += o.Tokens
	s.Uncompared += o.Uncompared
	s.RootWeight += o.RootWeight
	s.RootRollouts += o.RootRollouts
	s.AsPlanned += o.AsPlanned
}

// UncomparedShare returns a number from 0 to 1.
func (s Shapes) UncomparedShare() float64 { return float64(s.Uncompared) / float64(max(1, s.Tokens)) }

// Describe gives the figures of a mean tree. There must be a tree.
func (s Shapes) Describe() string {
	trees := float64(s.Trees)
	return fmt.Sprintf("%.1f effective rollouts of %.1f in a tree; %.0f%% of the sampled tokens are never compared",
		s.Effective/trees, float64(s.Rollouts)/trees, 100*s.UncomparedShare())
}

// Risk is something in a group that can bias its gradient. For some, that also depends on the job.
// Runs store these names, so they never change.
type Risk string

const (
	// RiskUnfinished is a path that the search or its budget has left before the end of the rollout.
	RiskUnfinished Risk = "unfinished_path"
	// RiskBudget is a search that has ended because its rollouts were too long for its budget.
	RiskBudget Risk = "cut_by_budget"
	// RiskHindsight is a fork that a search in Python has added to a rollout after it has read an outcome.
	RiskHindsight Risk = "fork_after_outcome"
	// RiskSurvivor is a rollout that has survived a lot, and that the infrastructure has then ended.
	RiskSurvivor Risk = "broken_survivor"
	// RiskUneven is a fork whose edges lead to different numbers of rollouts, in a tree of another size than planned, or
	// under leaf-mean.
	RiskUneven Risk = "uneven_fork"
	// RiskMasked is a rollout that `overlong: mask` has left out.
	RiskMasked Risk = "masked_rollout"
	// RiskNotes are trained notes that were sampled with other parameters than the job's.
	RiskNotes Risk = "notes_off_policy"
	// RiskGraded is a group with more than two different returns, from a search that reads them.
	RiskGraded Risk = "graded_returns"
)

// Shape counts a tree that has its advantages.
func (c *Counters) Shape(s Shapes) {
	// Sums of such multiples are exact, so the order in which the trees end changes no digit.
	const unit = 1.0 / (1 << 20)
	s.Effective = math.Round(s.Effective/unit) * unit
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Shapes.add(s)
}

// Risk notes that the group has a risk.
func (c *Counters) Risk(r Risk) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count(&c.t.Risks, r, 1)
}
