package tally

import (
	"encoding/json"
	"math"
)

// Twins has sums over the trees of `search: pairs`. They tell how much of the rewards' variance arises after the fork.
// A trunk is a rollout from the root, and its twins are its two branches.
type Twins struct {
	// Steps is search.steps. It is 0 if the job has another estimator than pairs, whose noise is not known.
	Steps int `json:"steps"`
	// Trees counts the trees in which at least two trunks lead to a reward. Variance adds up an unbiased estimate from
	// each: the variance of the reward of its task.
	Trees    int     `json:"trees"`
	Variance float64 `json:"variance"`
	// Trunks counts their trunks, and Forked those that have reached the fork.
	Trunks int `json:"trunks"`
	Forked int `json:"forked"`
	// Scored counts the pairs with two rewards x and y. AfterFork adds up (x − y)² / 2, which estimates the variance that
	// is left at the fork. Telling counts those of the pairs whose tree has different rewards.
	Scored    int     `json:"scored"`
	AfterFork float64 `json:"variance_after_fork"`
	Telling   int     `json:"scored_with_spread"`
	// TrunkTokens counts the tokens that were sampled before the forks. The others count what came after them.
	TrunkTokens  int64 `json:"trunk_tokens"`
	BranchTokens int64 `json:"branch_tokens"`
	BranchTurns  int64 `json:"branch_turns"`
}

// Trunk is a rollout from the root of a tree of pairs, with its branches.
type Trunk struct {
	// Rewards has the returns of the rollouts through it that have one: at most two.
	Rewards                           []float64
	Forked                            bool
	Tokens, BranchTokens, BranchTurns int
}

// Twins counts a tree of pairs; see [Twins].Steps.
func (c *Counters) Twins(trunks []Trunk, steps int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Twins.add(twinsOf(trunks, steps))
}

func twinsOf(trunks []Trunk, steps int) Twins {
	t := Twins{Steps: steps, Trees: 1, Trunks: len(trunks)}
	var means []float64
	for _, trunk := range trunks {
		t.TrunkTokens += int64(trunk.Tokens)
		t.BranchTokens += int64(trunk.BranchTokens)
		t.BranchTurns += int64(trunk.BranchTurns)
		if trunk.Forked {
			t.Forked++
		}
		switch r := trunk.Rewards; len(r) {
		case 1:
			means = append(means, r[0])
		case 2:
			means = append(means, (r[0]+r[1])/2)
			t.Scored++
			t.AfterFork += (r[0] - r[1]) * (r[0] - r[1]) / 2
		}
	}
	if len(means) < 2 {
		return Twins{}
	}
	// The mean of two twins has lost half of the variance that arises after their fork.
	t.Variance = addable(variance(means) + t.AfterFork/2/float64(len(means)))
	t.AfterFork = addable(t.AfterFork)
	if t.Variance > 0 {
		t.Telling = t.Scored
	}
	return t
}

// variance returns the unbiased estimate from at least two numbers.
func variance(xs []float64) float64 {
	n := float64(len(xs))
	var mean, squares float64
	for _, x := range xs {
		mean += x / n
	}
	for _, x := range xs {
		squares += (x - mean) * (x - mean)
	}
	return squares / (n - 1)
}

// addable rounds to a multiple of 2^-36. Sums of these are exact up to 2^17, so the order of the trees changes no digit.
func addable(x float64) float64 { return math.Ldexp(math.Round(math.Ldexp(x, 36)), -36) }

func (t *Twins) add(o Twins) {
	t.Steps = max(t.Steps, o.Steps)
	t.Trees += o.Trees
	t.Variance += o.Variance
	t.Trunks += o.Trunks
	t.Forked += o.Forked
	t.Scored += o.Scored
	t.AfterFork += o.AfterFork
	t.Telling += o.Telling
	t.TrunkTokens += o.TrunkTokens
	t.BranchTokens += o.BranchTokens
	t.BranchTurns += o.BranchTurns
}

// MarshalJSON adds the verdict to the sums, so that no reader of a run needs the formulas.
func (t Twins) MarshalJSON() ([]byte, error) {
	type sums Twins
	return json.Marshal(struct {
		sums
		Verdict *Verdict `json:"verdict,omitempty"`
	}{sums(t), t.Verdict()})
}
