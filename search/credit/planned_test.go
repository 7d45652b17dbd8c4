package credit

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheWeightOfTheRoot(t *testing.T) {
	// b has ended before its fork, and c has no reward. p and q begin apart, and p forks again.
	s := draw("a", "a/a1=1", "a/a2=0", "b=0", "c=?", "a/p", "p/p1=1", "p/p2=0", "a/q=0").with(func(n *Node) { n.Apart = true }, "p", "q")
	for planned, want := range map[int]named{
		6:             {"a b": 3, "a1 a2": 1.5, "c": 0, "p q": 1, "p1 p2": 0.5},
		FirstRollouts: {"a b": 1, "a1 a2": 0.5, "c": 0, "p q": 1, "p1 p2": 0.5},
		0:             {"a b": 1.5, "a1 a2": 0.75, "c": 0, "p q": 1.5, "p1 p2": 0.75},
	} {
		s.Planned = planned
		c := estimate(t, s.Tree, TD{TDLOO}, exact())
		want.each(func(name string, want float64) {
			_, got := c.Turns(s.at[name])
			require.InDelta(t, want, got, precision, "%s with Planned %d", name, planned)
		})
	}
	s.Planned = -2
	_, err := Estimator{TD{TDLOO}, exact()}.Estimate(s.Tree)
	require.ErrorContains(t, err, "-2 planned rollouts")
}

func TestMaskedTurnsKeepThePlannedWeight(t *testing.T) {
	s := draw("a=1", "b=0").with(func(n *Node) { n.Turns = 2 }, "a", "b")
	s.Planned = 6
	onlyLast := TurnFunc{"last", func([]Leaf, []Node) ([][]*float64, error) {
		return [][]*float64{{nil, new(1.0)}, {nil, new(-1.0)}}, nil
	}}
	require.Equal(t, []float64{0, 3}, estimate(t, s.Tree, onlyLast, exact()).TurnWeights(s.at["a"]))
}
