package credit

import "testing"

func TestPairs(t *testing.T) {
	// The pairs have the means 0.5, 1 and 0.2, so the others of each have 0.6, 0.35 and 0.75.
	want := named{"a": -0.1, "a1": 0.7, "a2": -0.8, "b": 0.65, "b1 b2": 0.325, "c": -0.55}
	three := draw("a", "a/a1=1", "a/a2=0", "b", "b/b1=1", "b/b2=1", "c=0.2")
	early := draw("a", "a/a1=0.7", "a/a2=-0.3", "b", "b/b1=1", "b/b2=1", "c=0.2").with(earned(0.3), "a")
	check(t, []worked{
		{name: "two pairs and a single rollout", tree: three, method: Pairs{}, options: exact(), edges: want},
		{name: "the same outcomes, with a reward before the fork", tree: early, method: Pairs{}, options: exact(), edges: want},
		{name: "no discount", tree: three, method: Pairs{}, options: exact(gamma(0.5)), edges: want},
		{name: "one trunk", tree: draw("a", "a/a1=1", "a/a2=0"), method: Pairs{}, options: exact(singleton(SingletonRaw)), edges: named{"a": 0, "a1": 1, "a2": -1}},
		{name: "a twin without a reward", tree: draw("a", "a/a1=1", "a/a2=?", "b=0.5"), method: Pairs{}, options: exact(), edges: named{"a a1": 0.5, "b": -0.5}},
	})
}
