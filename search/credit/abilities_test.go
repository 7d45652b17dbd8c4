package credit

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// renamed forwards to the method that it embeds, and changes its name.
type renamed struct{ Method }

func (m renamed) ID() string { return "my " + m.Method.ID() }

func (m renamed) Abilities() Abilities { return m.Method.Abilities() }

func TestAWrapperGivesTheCreditOfItsMethod(t *testing.T) {
	byPosition := TurnFunc{Name: "position", Advantages: func(leaves []Leaf, nodes []Node) (all [][]*float64, _ error) {
		for _, l := range leaves {
			var turns []*float64
			for _, n := range l.Branch {
				for range nodes[n].Turns {
					turns = append(turns, new(l.Outcome+float64(len(turns))))
				}
			}
			all = append(all, turns)
		}
		return all, nil
	}}
	long := draw("a", "a/x=1", "a/y=0", "b=0.5").with(func(n *Node) { n.Turns = 3 }, "a", "b")
	all := append(methods(), DefaultFoldShape(), Mistake{Base: BaseGRPO, Penalty: 1}, byPosition, Combine{[]Term{{1, Pairs{}}, {2, byPosition}}})
	for _, bare := range all {
		for _, tree := range []Tree{long.Tree, groupWithLots().Tree, forksWithLots().Tree} {
			want, refusal := Estimator{bare, DefaultOptions()}.Estimate(tree)
			for _, wrapped := range []Method{struct{ Method }{bare}, &renamed{struct{ Method }{bare}}} {
				got, err := Estimator{wrapped, DefaultOptions()}.Estimate(tree)
				require.Equal(t, refusal == nil, err == nil, "%s: %v", bare.ID(), err)
				assert.Equal(t, want, got, bare.ID())
			}
		}
	}
}

func TestASumHasTheNeedsOfItsWrappedTerms(t *testing.T) {
	sum := &Combine{[]Term{{1, renamed{DefaultFoldShape()}}, {1, &Mistake{}}, {1, renamed{TurnFunc{}}}, {1, GAE{}}}}
	can := renamed{sum}.Abilities()
	assert.Len(t, can.Terms, 4)
	can.Terms = nil
	assert.Equal(t, Abilities{ByTurn: true, ReadsShaping: true, ReadsMistakes: true, Discounts: true, CountsRollouts: true}, can)
}

func TestAWrapperOfNilIsRefused(t *testing.T) {
	for want, all := range map[string][]Method{
		"wraps nil":                       {struct{ Method }{}, renamed{}, (*Chain)(nil), Combine{[]Term{{1, Pairs{}}, {1, renamed{}}}}},
		"terms[0]: the Method is missing": {Combine{[]Term{{Weight: 1}}}},
	} {
		for _, m := range all {
			e := Estimator{m, DefaultOptions()}
			assert.False(t, e.Abilities().ByTurn, "a job reads the abilities first")
			assert.ErrorContains(t, e.Validate(), want)
			_, err := e.Estimate(groupWithLots().Tree)
			assert.ErrorContains(t, err, want)
		}
	}
}
