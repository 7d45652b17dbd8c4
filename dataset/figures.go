package dataset

import (
	"fmt"
	"io"

	"focus/internal/text/figures"
	"focus/internal/turn/hint"
)

func (e *Entry) role() figures.Role {
	return figures.Rollout{Scored: e.Scored, Hinted: e.Hinted, Probe: e.Probe, Apart: e.Rewound}.Role()
}

func (s *Sample) role() figures.Role {
	return figures.Rollout{Scored: s.RolloutReward() != nil, Hinted: s.Info.Hinted, Probe: s.Kind == KindProbe, Apart: s.Info.RewoundTo != nil}.Role()
}

// countLeftOut adds one part of a run to the summary's counts: the rollouts that the mean reward leaves out, and the
// solved tasks.
func (s *Summary) countLeftOut(p *Part) {
	tasks := make([]figures.Task, len(p.Trees))
	for i := range p.Rollouts {
		e := &p.Rollouts[i]
		s.LeftOut = figures.LeftOut(s.LeftOut).With(e.role(), 1)
		s.HintedSuccesses += oneIf(e.role() == figures.Hinted && e.Success())
		tasks[e.Tree].Add(e.role(), e.Reward, s.SolvedAbove)
	}
	for i, t := range tasks {
		s.Unfinished += oneIf(t.Unfinished())
		if t.Counts() && p.Trees[i].GivenTurns == 0 {
			s.Tried++
			s.Solved += oneIf(t.Solved)
		}
	}
}

func (s Summary) writeLeftOut(w io.Writer) {
	if s.Unfinished > 0 && s.Tried > 0 { // the success rate of the rollouts does not show unfinished tasks
		_, _ = fmt.Fprintf(w, "solved     %d of %s\n", s.Solved, counted(s.Tried, "task"))
	}
	if text := figures.LeftOut(s.LeftOut).Describe(s.Unfinished); text != "" {
		_, _ = fmt.Fprintf(w, "left out   of the mean: %s\n", text)
	}
	if n := s.LeftOut[string(figures.Hinted)]; n > 0 {
		_, _ = fmt.Fprintf(w, "hinted     above %g in %d of %d rollouts\n", s.SolvedAbove, s.HintedSuccesses, n)
	}
}

// markBranches marks the nodes at which a separately compared branch or a hinted branch begins.
func (v *TreeView) markBranches(rows []*Sample) {
	starts := map[int32]bool{}
	for _, s := range rows {
		if noted := s.Info.Volatile; noted != nil && noted.ApartAt > 0 {
			starts[noted.ApartAt] = true
		}
	}
	if len(starts) == 0 {
		starts = v.earlierStarts(rows)
	}
	for _, n := range v.Nodes {
		n.Apart, n.Hinted = starts[n.Node], hint.InNote(n.Note)
	}
}

// earlierStarts finds the nodes at which rewound branches begin, in the rows of releases before 0.6.0, which lack
// [VolatileInfo].ApartAt. All rollouts through the first node of such a branch were rewound to a later reply than some
// rollout through its parent.
func (v *TreeView) earlierStarts(rows []*Sample) map[int32]bool {
	starts := map[int32]bool{}
	earliest := map[int32]int{}
	for _, s := range rows {
		kept := -1
		if s.Info.RewoundTo != nil {
			kept = *s.Info.RewoundTo
		}
		for _, node := range s.Branch {
			if before, seen := earliest[node]; !seen || kept < before {
				earliest[node] = kept
			}
		}
	}
	for _, n := range v.Nodes {
		kept, hasRows := earliest[n.Node]
		starts[n.Node] = n.Parent != NoParent && hasRows && kept > earliest[n.Parent]
	}
	return starts
}

// measure computes the expected reward at each inner node of the tree, and stores it in [NodeView].Expected.
func (v *TreeView) measure() {
	nodes := make([]figures.Node, len(v.Nodes))
	for i, n := range v.Nodes {
		nodes[i] = figures.Node{ID: n.Node, Parent: n.Parent, Reward: n.Reward, Apart: n.Apart, Hinted: n.Hinted}
		if n.Lot != nil {
			nodes[i].Lot = figures.Lot{Chance: n.Lot.Chance, Earned: n.Lot.Earned}
		}
	}
	values := figures.Values(nodes)
	for _, n := range v.Nodes {
		if n.Reward == nil {
			n.Expected = values[n.Node].Mean
		}
	}
}

// writeValue prints the expected reward of a node, and also the advantage estimator's value if that differs.
func (n *NodeView) writeValue(l *line) {
	if n.Expected == nil {
		l.number("estimate", n.Value)
		return
	}
	l.number("V", n.Expected)
	if n.Value != nil && figures.Reward(*n.Value) != figures.Reward(*n.Expected) {
		l.put(dim, " (estimator: %s)", figures.Reward(*n.Value))
	}
}
