package credit

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func chance(q float64) func(*Node) { return func(n *Node) { n.Chance = q } }
func failed(n *Node)               { n.Failed = true }

// pushes returns weight × advantage of each node, and its weight.
func pushes(t *testing.T, e Estimator, tree Tree) (products, weights []float64) {
	c, err := e.Estimate(tree)
	require.NoError(t, err)
	products, weights = make([]float64, len(tree.Nodes)), make([]float64, len(tree.Nodes))
	for n := range tree.Nodes {
		if as, weight := c.Turns(n); len(as) > 0 {
			products[n], weights[n] = as[0]*weight, weight
		}
	}
	return products, weights
}

// eachFate calls visit with each tree that the lots and the grader can make of a whole one, and with its probability.
// The grader fails for each leaf with the chance fails, unless it is spared. Parents must come before their children.
func eachFate(whole Tree, fails float64, spared []int, visit func(Tree, float64)) {
	var decide func(nodes []Node, at int, p float64)
	decide = func(nodes []Node, at int, p float64) {
		if at == len(nodes) {
			visit(Tree{Nodes: nodes, Planned: whole.Planned}, p)
			return
		}
		if q := nodes[at].Chance; q != 0 {
			decide(stoppedAt(nodes, at), at+1, p*(1-q))
			p *= q
		}
		if nodes[at].Reward != nil && fails > 0 && !slices.Contains(spared, at) {
			broken := slices.Clone(nodes)
			broken[at].Reward = nil
			broken[at].Failed = true
			decide(broken, at+1, p*fails)
			p *= 1 - fails
		}
		decide(nodes, at+1, p)
	}
	decide(whole.Nodes, 0, 1)
}

// stoppedAt replaces the nodes below a lot by empty ones, so that all others keep their numbers.
func stoppedAt(nodes []Node, at int) []Node {
	out := slices.Clone(nodes)
	out[at] = Node{Parent: nodes[at].Parent, Chance: nodes[at].Chance, Stopped: true, Reward: new(0.5)}
	gone := map[int]bool{at: true}
	for i, n := range nodes {
		if gone[n.Parent] {
			gone[i] = true
			out[i] = Node{Parent: 0}
		}
	}
	return out
}

func meanPushes(t *testing.T, e Estimator, whole Tree, fails float64, spared ...int) (products, weights []float64) {
	products, weights = make([]float64, len(whole.Nodes)), make([]float64, len(whole.Nodes))
	eachFate(whole, fails, spared, func(tree Tree, p float64) {
		ps, ws := pushes(t, e, tree)
		for n := range ps {
			products[n] += p * ps[n]
			weights[n] += p * ws[n]
		}
	})
	return products, weights
}

func withoutLots(tree Tree) Tree {
	tree.Nodes = slices.Clone(tree.Nodes)
	for i := range tree.Nodes {
		tree.Nodes[i].Chance = 0
	}
	return tree
}

var linearMethods = []Method{
	Chain{BaseRLOO}, Chain{BaseDrGRPO}, TD{TDLOO}, TD{TDPlain}, Pairs{},
	Combine{[]Term{{1, Chain{BaseRLOO}}, {0.5, TD{TDPlain}}}},
}

// groupWithLots has two lots on the path a, and rewards of turns before, between and after them.
func groupWithLots() *sketch {
	s := draw("a", "a/a2", "a2/a3", "a3/a4=0.7", "b=0.2", "c", "c/c2=-1")
	s.Planned = FirstRollouts
	return s.with(chance(0.25), "a2", "c2").with(chance(0.6), "a4").with(earned(0.3), "a", "a3").with(earned(-0.1), "a2", "a4", "c")
}

// forksWithLots has a fork above a lot, and one below.
func forksWithLots() *sketch {
	s := draw("a", "a/x", "x/x1", "x1/x2=1", "x1/x3=0.4", "a/y=0.1", "b=0.6")
	s.Planned = 4
	return s.with(chance(0.25), "x1").with(chance(0.5), "y", "x3").with(earned(0.3), "a", "x", "x1", "x3")
}

func TestLotsChangeNoWeightAndNoPushBeforeThemOnAverage(t *testing.T) {
	for _, m := range linearMethods {
		for _, s := range []*sketch{groupWithLots(), forksWithLots()} {
			e := Estimator{m, DefaultOptions()}
			if m.Abilities().CountsRollouts && s.Planned != FirstRollouts {
				_, err := e.Estimate(s.Tree)
				assert.ErrorIs(t, err, errLots, "a lot changes how many rollouts it counts")
				continue
			}
			got, weights := meanPushes(t, e, s.Tree, 0)
			want, wantWeights := pushes(t, e, withoutLots(s.Tree))
			assert.InDeltaSlice(t, wantWeights, weights, 1e-12, m.ID())
			for _, name := range []string{"a", "b"} {
				assert.InDelta(t, want[s.at[name]], got[s.at[name]], 1e-12, "%s at %s", m.ID(), name)
			}
		}
	}
}

// slopes returns how much the mean push of each node grows if a node earns 1 more. The gradient depends only on these,
// because a baseline cancels out.
func slopes(t *testing.T, e Estimator, tree Tree, node int, fails float64, spared ...int) []float64 {
	before, _ := meanPushes(t, e, tree, fails, spared...)
	tree.Nodes = slices.Clone(tree.Nodes)
	tree.Nodes[node].EdgeReward++
	after, _ := meanPushes(t, e, tree, fails, spared...)
	for n := range after {
		after[n] -= before[n]
	}
	return after
}

func TestAReturnAfterALotReachesEachTurnBeforeItInFull(t *testing.T) {
	s := groupWithLots()
	for _, m := range linearMethods {
		e := Estimator{m, DefaultOptions()}
		for _, fails := range []float64{0, 0.2} {
			got := slopes(t, e, s.Tree, s.at["a4"], fails, s.at["b"], s.at["c2"])
			want := slopes(t, e, withoutLots(s.Tree), s.at["a4"], fails, s.at["b"], s.at["c2"])
			assert.InDeltaSlice(t, want[:s.at["b"]], got[:s.at["b"]], 1e-12, "%s, %v fail", m.ID(), fails)
		}
	}
}

// The rollouts beside a are spared, so that a always has the same baseline.
func TestAPathThatMeetsALotIsLostAsOftenAsAnyOther(t *testing.T) {
	const fails = 0.2
	check := func(m Method, s *sketch, spared ...int) {
		e := Estimator{m, DefaultOptions()}
		got, _ := meanPushes(t, e, s.Tree, fails, spared...)
		want, _ := pushes(t, e, withoutLots(s.Tree))
		assert.InDelta(t, (1-fails)*want[s.at["a"]], got[s.at["a"]], 1e-12, m.ID())
	}
	for _, m := range linearMethods {
		s := groupWithLots()
		check(m, s, s.at["b"], s.at["c2"])
	}
	for _, m := range []Method{TD{TDLOO}, TD{TDPlain}, Pairs{}} {
		s := forksWithLots()
		check(m, s, s.at["b"])
	}
}

func TestASurvivorHasTheWeightOfTheStoppedAndItsTrueValue(t *testing.T) {
	s := draw("a", "a/on=1", "b", "b/off=0", "c=0").with(chance(0.25), "on", "off")
	s.with(func(n *Node) { n.Stopped, n.Turns = true, 0 }, "off")
	c, err := Estimator{Chain{BaseRLOO}, DefaultOptions()}.Estimate(s.Tree)
	require.NoError(t, err)
	// The estimated returns are 4, 0 and 0.
	for name, want := range map[string][2]float64{"a": {4, 1}, "on": {1, 4}, "b": {-2, 1}, "c": {-2, 1}} {
		advantages, weight := c.Turns(s.at[name])
		assert.InDeltaSlice(t, want[:], []float64{advantages[0], weight}, 1e-12, name)
	}
	assert.InDelta(t, 1, *c.Nodes[s.at["on"]].Value, 1e-12)
}

func TestAFailedSurvivorTrainsNoTurnAfterItsLot(t *testing.T) {
	s := draw("a", "a/on", "on/end=?", "b=1").with(chance(0.25), "on").with(failed, "end")
	c, err := Estimator{Chain{BaseRLOO}, DefaultOptions()}.Estimate(s.Tree)
	require.NoError(t, err)
	assert.Nil(t, c.Nodes[s.at["on"]].Advantage)
	assert.InDelta(t, 3, *c.Nodes[s.at["a"]].Advantage, 1e-12, "it takes back the -1 of three stopped paths")
}

func TestAGroupOfWinnersIsKeptIfOneHasSurvivedALot(t *testing.T) {
	s := draw("a", "a/on=1", "b=1").with(chance(0.5), "on").with(func(n *Node) { n.Filter = new(1.0) }, "on", "b")
	c, err := Estimator{Chain{BaseRLOO}, exact(func(o *Options) { o.DropZeroSpread = true })}.Estimate(s.Tree)
	require.NoError(t, err)
	assert.False(t, c.Dropped)
}

func TestAnEstimatorThatIsNotLinearRefusesLots(t *testing.T) {
	own := Func{Name: "own", Advantages: func(leaves []Leaf, _ []Node) [][]float64 { return make([][]float64, len(leaves)) }}
	for _, e := range []Estimator{
		{Chain{BaseGRPO}, exact()}, {TD{TDStd}, exact()}, {TreeRL{}, exact()}, {own, exact()},
		{Combine{[]Term{{1, Pairs{}}, {1, Chain{BaseGRPO}}}}, exact()},
		{Pairs{}, exact(leafMean)}, {TD{TDLOO}, exact(gamma(0.9))},
	} {
		_, err := e.Estimate(groupWithLots().Tree)
		assert.ErrorIs(t, err, errLots, e.ID())
	}
}
