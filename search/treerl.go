package search

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
)

// TreeRL plays some rollouts from the root and then more rollouts from where
// the policy was least sure (EPTree of TreeRL, arXiv 2506.11902). It uses
// logprobs and no outcomes. The fields are M, N, L and T in the paper.
//
// Two things differ from the paper. It branches before a token, and this
// strategy before the edge with that token: a turn, or a segment if the context
// manager splits replies. Its code trains 16 of 30 rollouts and always includes
// a correct one, which is biased; here all are trained.
// examples/methods/treerl.yaml follows the authors in both.
type TreeRL struct {
	// Chains is the number of rollouts from the root. Each starts a subtree.
	// Default 6.
	Chains int `yaml:"chains"`
	// Places is the number of nodes that each round branches in a subtree. Default
	// 2.
	Places int `yaml:"places"`
	// Rounds is the number of rounds that branch after the first rollouts. Default 1.
	Rounds int `yaml:"rounds"`
	// Branches is the number of new rollouts from each node that is branched.
	// Default 2.
	Branches int `yaml:"branches"`
	// Diverse takes five times as many candidates, and branches those that are farthest
	// apart in tokens. Default false.
	Diverse bool `yaml:"diverse"`
	// Penalty lowers the score of a node for each branch that earlier rounds made
	// there. Default 0. AT²PO (arXiv 2601.04767) uses 0.05 with score mean.
	Penalty float64 `yaml:"penalty"`
	// MinScore is the lowest score at which a node is branched. With score sum, 0.7 branches only
	// where another sample differs at least half of the time. Default 0: any score.
	MinScore float64 `yaml:"min_score,omitempty"`
	// Score ranks the places. Default [MaxSurprise].
	Score Uncertainty
}

// DefaultTreeRL has the paper's 30 rollouts.
func DefaultTreeRL() TreeRL {
	return TreeRL{Chains: 6, Places: 2, Rounds: 1, Branches: 2, Score: MaxSurprise{}}
}

// Validate reports every field out of range.
func (c TreeRL) Validate() error {
	err := atLeast(map[string]bound{"chains": {c.Chains, 1}, "places": {c.Places, 1}, "rounds": {c.Rounds, 0}, "branches": {c.Branches, 1}})
	err = errors.Join(err, limited("chains × places × rounds × branches", c.Chains, c.Places, c.Rounds, c.Branches))
	if c.Score == nil {
		err = errors.Join(err, errors.New("score is missing"))
	}
	if !(c.Penalty >= 0) || math.IsInf(c.Penalty, 0) {
		err = errors.Join(err, fmt.Errorf("penalty is %v, must be at least 0", c.Penalty))
	}
	if !(c.MinScore >= 0) || math.IsInf(c.MinScore, 0) {
		err = errors.Join(err, fmt.Errorf("min_score is %v, must be at least 0", c.MinScore))
	}
	return err
}

// Strategy returns a pass for the chains and one for each round. It plays M(1 +
// N·L·T) rollouts, or fewer if a subtree has fewer places.
func (c TreeRL) Strategy() Strategy {
	s := Strategy{Name: "treerl", Credit: "treerl", PlaysToEnd: true, Passes: []Pass{{Allocator: Roots{Count: c.Chains, Keep: true}}}}
	for range c.Rounds {
		s.Passes = append(s.Passes, Pass{Allocator: UncertainPlaces{PerTree: c.Places, Branches: c.Branches, Diverse: c.Diverse, Penalty: c.Penalty, MinScore: c.MinScore, Score: c.Score}})
	}
	s.PlannedRollouts = c.Chains * (1 + c.Places*c.Rounds*c.Branches)
	if c.Rounds == 0 {
		s.Rollouts = c.Chains
	}
	return s
}

// UncertainPlaces plays rollouts to their end, from before the edges where the
// policy was least sure.
type UncertainPlaces struct {
	// PerTree is the number of places in each subtree; at least 1.
	PerTree int
	// Branches is the number of rollouts from each place; at least 1.
	Branches int
	// Diverse prefers places that are far apart.
	Diverse bool
	// Penalty lowers the score of a place for each branch that it already has.
	Penalty float64
	// MinScore is the lowest score of a candidate. 0 allows any.
	MinScore float64
	// Score ranks the edges. An edge without a score is not a candidate. Default [MaxSurprise].
	Score Uncertainty
}

const uncertain = "uncertain-places"

// Name returns "uncertain-places".
func (UncertainPlaces) Name() string { return uncertain }

// Traits says that it continues inner nodes and uses no outcomes.
func (UncertainPlaces) Traits() Traits { return Traits{Inner: true, Logprobs: true, Hindsight: true} }

// Open chooses all places of the pass.
func (a UncertainPlaces) Open(v *View) Selector {
	if a.Score == nil {
		a.Score = DefaultTreeRL().Score
	}
	out := &queue{view: v}
	for _, tree := range v.Tree().Subtrees() {
		for _, p := range a.choose(a.places(v, tree)) {
			out.add(Pick{From: p.from, Tree: tree[0], Keep: true}, a.Branches)
		}
	}
	return out
}

// place is a node to branch from, because of the edge that follows it.
type place struct {
	from, next NodeID
	score      float64
	at         int // prompt length of that edge, in tokens
	extra      int // branches that earlier rounds made here
}

// places returns the candidates of a subtree, the least sure first. The first
// edge of an added branch is not a candidate, because its parent is already
// one, by the original edge.
func (a UncertainPlaces) places(v *View, tree []NodeID) []place {
	var out []place
	extra := map[NodeID]int{}
	for _, id := range tree {
		n := v.Tree().Node(id)
		side := n.Expansion.Allocator == uncertain && n.Expansion.From == n.Parent
		if side && n.Failure == nil {
			extra[n.Parent]++
		}
		if side || n.Failure != nil || !v.Room(v.Tree().Node(n.Parent)) {
			continue
		}
		// There is no error: every edge was checked when its result was applied.
		turns, _ := v.Tree().Edge(id)
		if len(turns) == 0 {
			continue
		}
		if score, ok := a.Score.Score(slices.Values(turns)); ok && (a.MinScore == 0 || score >= a.MinScore) {
			out = append(out, place{from: n.Parent, next: id, score: score, at: turns[0].PrefixLen})
		}
	}
	for i := range out {
		out[i].extra = extra[out[i].from]
	}
	a.rank(out)
	return out
}

// rank sorts places by worth, highest first. Of equals, the older node comes
// first.
func (a UncertainPlaces) rank(places []place) {
	slices.SortFunc(places, func(p, q place) int {
		return cmp.Or(cmp.Compare(a.worth(q), a.worth(p)), cmp.Compare(p.next, q.next))
	})
}

// worth returns the score of a place minus its penalty. The conversion prevents
// a fused multiply-subtract, so that all machines rank places alike.
func (a UncertainPlaces) worth(p place) float64 {
	return p.score - float64(a.Penalty*float64(p.extra))
}

// diversity is the number of candidates for each place with Diverse.
const diversity = 5

// choose returns the first places. With Diverse, each next place is the
// candidate that is farthest from all places already taken.
func (a UncertainPlaces) choose(ranked []place) []place {
	if !a.Diverse {
		return ranked[:min(a.PerTree, len(ranked))]
	}
	pool := ranked[:min(diversity*a.PerTree, len(ranked))]
	var out []place
	for len(out) < a.PerTree && len(out) < len(pool) {
		best, far := 0, -1
		for i, p := range pool {
			if d := distance(p, out); d > far {
				best, far = i, d
			}
		}
		out = append(out, pool[best])
	}
	return out
}

// distance returns the number of tokens to the nearest place in taken. It
// returns 0 if taken is empty, and −1 if it contains p.
func distance(p place, taken []place) int {
	least := 0
	for i, q := range taken {
		if p.next == q.next {
			return -1
		}
		if d := max(p.at-q.at, q.at-p.at); i == 0 || d < least {
			least = d
		}
	}
	return least
}
