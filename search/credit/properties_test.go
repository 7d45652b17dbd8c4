package credit

import "pgregory.net/rapid"

var half = 0.5

// methods returns all methods in all forms.
func methods() []Method {
	return append(zeroSum(), []Method{
		Broadcast{BaseDrGRPO}, Redistribute{BaseRLOO}, Redistribute{BaseGRPO},
		TreeGRPO{TreeGRPOSum}, TreeGRPO{TreeGRPOSeq}, TreeGRPO{TreeGRPOIntra}, TreeGRPO{TreeGRPOInter},
		Subgroup{SubgroupAvg}, Subgroup{SubgroupSize},
		TD{TDPlain}, TD{TDLOO}, TD{TDStd}, GAE{0}, GAE{0.5}, GAE{1}, TreeRL{},
		Pairs{}, Shrunk{}, Shrunk{2, nil}, Shrunk{1, &half}, DefaultFoldShape(), FoldShape{BaseDrGRPO, -5, 5},
		Combine{[]Term{{0.5, Broadcast{BaseGRPO}}, {2, TD{TDLOO}}}},
	}...)
}

// zeroSum returns the methods whose leaf advantages add up to zero over a task.
func zeroSum() []Method {
	return []Method{Chain{BaseGRPO}, Chain{BaseDrGRPO}, Chain{BaseRLOO}}
}

func anyMethod(t *rapid.T) Method { return rapid.SampledFrom(methods()).Draw(t, "method") }

// treeShape says what random trees may have.
type treeShape struct {
	masks, edgeRewards, probes, shaping bool
	// reward draws the reward of a leaf.
	reward *rapid.Generator[float64]
}

var bits = rapid.Map(rapid.Bool(), one)

// one returns 1 for true and 0 for false.
func one(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

var anything = treeShape{masks: true, edgeRewards: true, probes: true, shaping: true, reward: rapid.OneOf(bits, rapid.Float64Range(-2, 2))}
var unmasked = treeShape{edgeRewards: true, reward: rapid.OneOf(bits, rapid.Float64Range(-2, 2))}
var plain = treeShape{reward: rapid.OneOf(bits, rapid.Float64Range(-2, 2))}

// tree draws a tree of up to 25 nodes, parents first.
func (g treeShape) tree(t *rapid.T) Tree {
	var f Tree
	f.Nodes = append(f.Nodes, Node{Parent: NoParent})
	inner := map[int]bool{}
	size := 1 + rapid.IntRange(1, 24).Draw(t, "nodes")
	for i := 1; i < size; i++ {
		n := Node{
			Parent: rapid.IntRange(0, i-1).Draw(t, "parent"), Subtree: rapid.IntRange(0, 2).Draw(t, "tree"),
			Turns: rapid.IntRange(0, 3).Draw(t, "turns"), Tokens: rapid.IntRange(0, 20).Draw(t, "tokens"),
		}
		for range n.Turns * int(one(g.shaping)) {
			n.Shaping = append(n.Shaping, rapid.SampledFrom([]float64{0, 0, -0.2, 0.2, -1}).Draw(t, "shaping"))
		}
		if g.edgeRewards {
			n.EdgeReward = rapid.SampledFrom([]float64{0, 0, 0, 0.25, -0.5}).Draw(t, "edge reward")
		}
		inner[n.Parent] = true
		f.Nodes = append(f.Nodes, n)
	}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if inner[i] || n.Parent == NoParent || g.masks && rapid.IntRange(0, 3).Draw(t, "masked") == 0 {
			continue
		}
		r := g.reward.Draw(t, "reward")
		n.Reward = &r
		n.Probe = g.probes && rapid.IntRange(0, 4).Draw(t, "probe") == 0
	}
	return f
}

func anyOptions(t *rapid.T) Options {
	return Options{
		Weighting: rapid.SampledFrom([]Weighting{ChildMean, LeafMean}).Draw(t, "weighting"),
		Gamma:     rapid.SampledFrom([]float64{1, 0.9, 0.5}).Draw(t, "gamma"),
		DDof:      rapid.IntRange(0, 1).Draw(t, "ddof"),
		Eps:       rapid.SampledFrom([]float64{0, 1e-6, 1e-3}).Draw(t, "eps"),
		Singleton: rapid.SampledFrom([]Singleton{SingletonZero, SingletonRaw, SingletonDrop}).Draw(t, "singleton"),
		Overlong:  OverlongScore,
	}
}
