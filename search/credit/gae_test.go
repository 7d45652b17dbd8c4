package credit

import "testing"

// V is 0.25 at the root and 0.5 at a, so δ is 0.25 for a, 0.5 for a1 and −0.5 for a2.
// The last two cancel out in the advantage of a, unless a2 is not trained.
func TestLambdaMattersOnlyWithProbes(t *testing.T) {
	probed := func() *sketch { return w2().with(func(n *Node) { n.Probe = true }, "a2") }
	check(t, []worked{
		{name: "λ 0", tree: w2(), method: GAE{0}, options: exact(), edges: named{"a": 0.25}},
		{name: "λ 1", tree: w2(), method: GAE{1}, options: exact(), edges: named{"a": 0.25}},
		{name: "λ 0 with a probe", tree: probed(), method: GAE{0}, options: exact(), edges: named{"a": 0.25}},
		{name: "λ 1 with a probe", tree: probed(), method: GAE{1}, options: exact(), edges: named{"a": 0.75}},
	})
}
