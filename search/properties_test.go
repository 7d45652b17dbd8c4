package search

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/internal/testkit/slowtest"
	"focus/search/credit"
)

// kinds has all strategies, each with a random configuration.
var kinds = []struct {
	name string
	draw func(*rapid.T) Strategy
}{
	{"group", func(t *rapid.T) Strategy { return Group{Size: rapid.IntRange(1, 6).Draw(t, "size")}.Strategy() }},
	{"tree-grpo", func(t *rapid.T) Strategy {
		return TreeGRPO{
			Trees: rapid.IntRange(1, 3).Draw(t, "trees"), Nodes: rapid.IntRange(1, 3).Draw(t, "nodes"),
			Rounds: rapid.IntRange(0, 2).Draw(t, "rounds"), Keep: rapid.IntRange(0, 4).Draw(t, "keep"),
		}.Strategy()
	}},
	{"treepo", func(t *rapid.T) Strategy { return drawTreePO(t).Strategy() }},
	{"arpo", func(t *rapid.T) Strategy { return drawARPO(t).Strategy() }},
	{"beam", func(t *rapid.T) Strategy { return drawBeam(t).Strategy() }},
	{"best-first", func(t *rapid.T) Strategy { return drawBestFirst(t).Strategy() }},
	{"treerl", func(t *rapid.T) Strategy { return drawTreeRL(t).Strategy() }},
	{"spo-tree", func(t *rapid.T) Strategy { return drawSPOTree(t).Strategy() }},
	{"value-refinement", func(t *rapid.T) Strategy { return drawRefine(t).Strategy() }},
	{"puct", func(t *rapid.T) Strategy { return drawPUCT(t).Strategy() }},
	{"vineppo", func(t *rapid.T) Strategy { return drawVinePPO(t).Strategy() }},
}

// eachKind checks a property for every strategy, with a random budget and gate.
func eachKind(t *testing.T, check func(t *rapid.T, s Strategy, w workload)) {
	slowtest.FewerChecks(t, 10)
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				s := k.draw(t)
				s.Budget = rapid.SampledFrom([]Cost{{}, {}, {Leaves: 5}, {Turns: 20}, {GeneratedTokens: 60}, {ToolCalls: 30, Leaves: 9}}).Draw(t, "budget")
				for i := range s.Passes {
					if in := rapid.IntRange(0, 3).Draw(t, "in flight"); in > 0 {
						s.Passes[i].Gate.InFlight = in
					}
				}
				check(t, s, drawWorkload(t))
			})
		})
	}
}

func TestTheTreeIsTheSameAtAnyConcurrency(t *testing.T) {
	eachKind(t, func(t *rapid.T, s Strategy, w workload) {
		one := drive(t, s, w, 1, 0)
		for range 2 {
			limit, arrival := rapid.IntRange(2, 40).Draw(t, "limit"), rapid.Uint64().Draw(t, "arrival")
			many := drive(t, s, w, limit, arrival)
			require.Equal(t, fingerprint(one.Tree()), fingerprint(many.Tree()))
			require.Equal(t, one.budget, many.budget)
		}
	})
}

func TestASearchWithOrderArrivalEnds(t *testing.T) {
	eachKind(t, func(t *rapid.T, s Strategy, w workload) {
		s.Order = Arrival
		drive(t, s, w, rapid.IntRange(1, 40).Draw(t, "limit"), rapid.Uint64().Draw(t, "arrival"))
	})
}

func TestOnlyBranchableNodesAreExpanded(t *testing.T) {
	eachKind(t, func(t *rapid.T, s Strategy, w workload) {
		d := drive(t, s, w, 3, 1)
		for n := range d.Tree().Nodes() {
			if n.ID == Root {
				continue
			}
			from := d.Tree().Node(n.Expansion.From)
			require.True(t, from.Branchable, "node %d continues %d", n.ID, from.ID)
			require.Nil(t, from.Failure)
			require.False(t, from.Probe(), "node %d continues a probe", n.ID)
		}
	})
}

func TestNoNodeHasMoreChildrenThanItsWidth(t *testing.T) {
	eachKind(t, func(t *rapid.T, s Strategy, w workload) {
		width := rapid.IntRange(1, 3).Draw(t, "width")
		for i := range s.Passes {
			s.Passes[i].Gate.Width = width
		}
		d := drive(t, s, w, rapid.IntRange(1, 9).Draw(t, "limit"), rapid.Uint64().Draw(t, "arrival"))
		over := map[NodeID]int{}
		for n := range d.Tree().Nodes() {
			// The width does not limit the first rollouts from the root.
			if n.ID != Root && n.Expansion.Allocator != (Roots{}).Name() {
				over[n.Parent] = len(d.Tree().Node(n.Parent).Children())
			}
		}
		for id, children := range over {
			require.LessOrEqual(t, children, width, "node %d", id)
		}
	})
}

// The used budget is the sum of all costs.
func TestTheUsedBudgetIsTheSumOfCosts(t *testing.T) {
	eachKind(t, func(t *rapid.T, s Strategy, w workload) {
		d := drive(t, s, w, rapid.IntRange(1, 9).Draw(t, "limit"), rapid.Uint64().Draw(t, "arrival"))
		var want Cost
		for _, r := range d.results {
			c := r.Cost
			if c.Leaves = 0; r.Failure != nil || r.End().State.Done() {
				c.Leaves = 1
			}
			want = want.Plus(c)
		}
		require.Equal(t, want, d.budget.used)
	})
}

func TestTheOrderOfBudgetOperationsDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cost := rapid.Custom(func(t *rapid.T) Cost {
			return Cost{Leaves: rapid.IntRange(0, 3).Draw(t, "leaves"), Turns: rapid.IntRange(0, 9).Draw(t, "turns")}
		})
		limit := Cost{Leaves: rapid.IntRange(0, 12).Draw(t, "leaves"), Turns: rapid.IntRange(0, 40).Draw(t, "turns")}
		b := budget{limit: limit}
		var held []Cost
		for _, c := range rapid.SliceOfN(cost, 0, 12).Draw(t, "costs") {
			if _, ok := b.fits(c); ok {
				b.reserve(c)
				held = append(held, c)
			}
		}
		back := b
		for _, c := range held {
			back.commit(c, Cost{})
		}
		require.Equal(t, budget{limit: limit}, back, "refunds undo reservations")

		var want Cost
		actual := make([]Cost, len(held))
		for i, c := range held {
			actual[i] = Cost{Leaves: rapid.IntRange(0, c.Leaves).Draw(t, "used leaves"), Turns: rapid.IntRange(0, c.Turns).Draw(t, "used turns")}
			want = want.Plus(actual[i])
		}
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "order"), 0))
		for _, i := range r.Perm(len(held)) {
			b.commit(held[i], actual[i])
			require.True(t, limit.Leaves == 0 || b.used.Leaves+b.reserved.Leaves <= limit.Leaves)
		}
		require.Equal(t, want, b.used)
		require.Zero(t, b.reserved)
	})
}

// The same results in the same order build the same tree, with the same values
// and advantages, bit for bit.
func TestTheSameResultsBuildTheSameTree(t *testing.T) {
	eachKind(t, func(t *rapid.T, s Strategy, w workload) {
		s.Order = rapid.SampledFrom([]Order{Tickets, Arrival}).Draw(t, "order")
		d := drive(t, s, w, rapid.IntRange(1, 9).Draw(t, "limit"), rapid.Uint64().Draw(t, "arrival"))
		again, err := New(NewTree("tree", d.Tree().Task), s, Config{Seed: "7", Bound: w.bound})
		require.NoError(t, err)
		for _, r := range d.results {
			for ok := true; ok; _, ok = again.Next() {
			}
			require.NoError(t, again.Apply(r))
		}
		require.True(t, again.Done())
		require.Equal(t, fingerprint(d.Tree()), fingerprint(again.Tree()), "also the same values")
		require.Equal(t, d.budget, again.budget)
		for _, m := range []credit.Method{credit.TD{Form: credit.TDLOO}, credit.TreeRL{}} {
			e := credit.Estimator{Method: m, Options: credit.DefaultOptions()}
			want, err := e.Estimate(numbers(d.Tree()))
			require.NoError(t, err)
			got, err := e.Estimate(numbers(again.Tree()))
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	})
}

// numbers converts a tree for package credit.
func numbers(tree *Tree) credit.Tree {
	f := credit.Tree{Task: "t", Nodes: make([]credit.Node, tree.Len())}
	for n := range tree.Nodes() {
		c := credit.Node{Parent: int(n.Parent), Probe: n.Probe()}
		if n.ID != Root {
			c.Turns = n.State.Len() - tree.Node(n.Parent).State.Len()
		}
		if r, ok := n.State.Return(); ok && n.State.Done() && n.Failure == nil && !n.Pruned {
			c.Reward = &r
		}
		f.Nodes[n.ID] = c
	}
	return f
}
