package credit

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The trunk a has rollouts below one, two and three forks. Its rival b never fails, so a always has the same baseline.
func TestRandomFailuresShrinkThePushOfEachRolloutAlike(t *testing.T) {
	const fails = 0.2
	s := draw("a", "a/early=0.9", "a/x", "x/x1=0.1", "x/y", "y/y1=0.5", "y/y2=-2", "y/y3=3", "b=0.3").with(earned(0.2), "x", "y2")
	s.Planned = 6
	for _, m := range []Method{TD{TDLOO}, TD{TDPlain}, GAE{0.9}, Pairs{}} {
		e := Estimator{m, DefaultOptions()}
		got, weights := meanPushes(t, e, s.Tree, fails, s.at["b"])
		want, wantWeights := pushes(t, e, s.Tree)
		assert.InDelta(t, (1-fails)*want[s.at["a"]], got[s.at["a"]], 1e-12, m.ID())
		for n := s.at["a"]; n < s.at["b"]; n++ {
			assert.InDelta(t, (1-fails)*wantWeights[n], weights[n], 1e-12, "%s at %s", m.ID(), s.names[n])
		}
	}
}

func TestAProbeKeepsItsPartOfAValueBesideFailedBranches(t *testing.T) {
	const fails = 0.2
	s := draw("a", "a/x=1", "a/y=0.4", "a/probe=-1", "b=0.3").with(func(n *Node) { n.Probe = true }, "probe")
	s.Planned = 3
	e := Estimator{TD{TDLOO}, DefaultOptions()}
	got, _ := meanPushes(t, e, s.Tree, fails, s.at["b"], s.at["probe"])
	want, _ := pushes(t, e, s.Tree)
	assert.InDelta(t, (1-fails)*want[s.at["a"]], got[s.at["a"]], 1e-12)
}

func TestAFailedBranchTakesItsShareOfTheWeightWithIt(t *testing.T) {
	apart := func(n *Node) { n.Apart = true }
	for _, c := range []struct {
		name    string
		planned int
		options Options
		want    named
	}{
		{"child-mean", 12, exact(), named{"a x": 2, "b": 4, "p": 1}},
		{"leaf-mean", 12, exact(leafMean), named{"a x b": 3, "p": 1}},
		{"a group", FirstRollouts, exact(), named{"a x": 0.5, "b p": 1}},
		{"no plan", 0, exact(leafMean), named{"a x b p": 1}},
	} {
		s := draw("a", "a/x=1", "a/y=?", "b=0", "c=?", "a/p=1", "a/q", "q/r=?", "a/open=?")
		s.with(failed, "y", "c", "r").with(apart, "p", "q").Planned = c.planned
		_, weights := pushes(t, Estimator{TD{TDLOO}, c.options}, s.Tree)
		c.want.each(func(name string, want float64) {
			assert.InDelta(t, want, weights[s.at[name]], 1e-12, "%s: %s", c.name, name)
		})
	}
}
