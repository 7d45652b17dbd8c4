package export

import (
	"errors"
	"slices"

	"focus/dataset"
	"focus/rollout"
)

var errStoppedAfterFork = errors.New("the search has stopped paths by `chance` after a fork, so the value of that fork " +
	"would be wrong: export steps and pairs from a run without `chance`")

// stopsAfterFork reports whether a lot has stopped a path after a fork other than the root, whose value is never written.
//
// The paths that go on are no fair sample, and the run does not store which lots they have survived. It would not help to
// leave out such forks, because those that remain are the ones at which nothing has looked lost.
func (t tree) stopsAfterFork() bool {
	isFork := func(id int32) bool { return len(t[id].children) > 1 }
	return slices.ContainsFunc(t, func(n *node) bool {
		return n.hasAllRows() && n.lastRow().StopReason == rollout.StopLot && slices.ContainsFunc(n.lastRow().Branch[1:], isFork)
	})
}

// estimate is the mean reward of independent continuations of a node. The column `value` of the run would not do:
// it depends on the job's credit, and can be the guess of a value model.
type estimate struct {
	reward float64
	// samples counts the continuations. Without one, the reward means nothing.
	samples int
	// abandoned says that the search has left a continuation unfinished. It has then picked the others, as a beam does,
	// and their mean would be too good.
	abandoned bool
}

func (e estimate) known() bool { return e.samples > 0 && !e.abandoned }

// meanOf gives each node the same weight, however many rollouts it has. One without a reward is left out, and is never 0.
func meanOf(nodes []*node, of func(*node) estimate) (mean estimate) {
	for _, n := range nodes {
		e := of(n)
		mean.abandoned = mean.abandoned || e.abandoned
		if e.samples > 0 {
			mean.reward += e.reward
			mean.samples++
		}
	}
	mean.reward /= float64(max(1, mean.samples))
	return mean
}

// measure sets the estimates of all nodes. The tree must have a rollout with a reward.
func (t tree) measure() {
	adaptive := t[0].scored[0].lastRow().OutcomeAdaptive
	first := func(n *node) estimate { return n.first }
	for _, n := range slices.Backward(t) {
		if len(n.children) == 0 {
			n.measureEnd()
			continue
		}
		n.first = n.children[0].first
		n.mean = meanOf(n.children, func(child *node) estimate { return child.mean })
		probes := slices.DeleteFunc(slices.Clone(n.children), func(child *node) bool { return !child.probe })
		switch {
		case len(probes) > 0:
			n.value = meanOf(probes, first)
		case adaptive:
			// The oldest continuation may be why the search came back: one that branches only failures would add a 0
			// to each value. For the same reason, later branches of the other continuations do not count.
			n.value = meanOf(n.children[1:], first)
		case len(n.children) > 1:
			n.value = n.mean
		}
	}
}

func (n *node) measureEnd() {
	n.probe = n.hasAllRows() && n.lastRow().Kind == dataset.KindProbe
	n.value = estimate{abandoned: n.open}
	if len(n.scored) > 0 {
		n.value = estimate{reward: n.reward(), samples: 1}
	}
	n.mean, n.first = n.value, n.value
}
