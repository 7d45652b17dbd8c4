package export

import (
	"fmt"
	"iter"
	"slices"

	"focus/dataset"
	"focus/internal/turn/hint"
	"focus/rollout"
)

// node is a node of a stored tree.
type node struct {
	id       int32
	children []*node
	// open says that the search could have gone on here, and did not.
	open bool
	// empty says that nothing was sampled between its parent and it.
	empty bool
	// rows are those of the rollout that ended here.
	rows []*dataset.Sample
	// scored has the ends of the rollouts that pass this node and have a reward.
	scored []*node
	// probe says that a probe has ended here.
	probe bool
	// mean is the mean over the children, and first the reward of the oldest way to an end. value is the estimate that
	// is written.
	mean, first, value estimate
	// sequences is set by [Chosen.sequencesAt].
	sequences []sequence
}

// tree has the nodes by their numbers, so a parent stands before its children.
type tree []*node

func (n *node) lastRow() *dataset.Sample { return n.rows[len(n.rows)-1] }

func (n *node) hasAllRows() bool { return len(n.rows) > 0 && n.lastRow().IsLastRow }

// reward returns that of a node in [node.scored].
func (n *node) reward() float64 { return *n.lastRow().RolloutReward() }

// isStep is false for a probe, and for a node whose text no scored rollout has.
func (n *node) isStep() bool { return !n.probe && len(n.scored) > 0 }

// isCopy reports whether the rollout that ended here only repeats a sibling.
func (n *node) isCopy() bool {
	return n.empty && n.hasAllRows() && n.lastRow().Info.Invalid == dataset.InvalidPruned
}

// trees iterates over the trees of a run, and holds one at a time. Both tables have them in the same order.
func trees(run *dataset.Run) iter.Seq2[tree, error] {
	return func(yield func(tree, error) bool) {
		next, stop := iter.Pull2(run.Samples())
		defer stop()
		s, rowErr, _ := next()
		for nodes, err := range nodesByTree(run) {
			if err != nil {
				yield(nil, err)
				return
			}
			t := treeOf(nodes)
			for s != nil && s.TreeID == nodes[0].Tree && t.add(s) {
				s, rowErr, _ = next()
			}
			if !yield(t, rowErr) || rowErr != nil {
				return
			}
		}
		if s != nil {
			yield(nil, fmt.Errorf("rollout %s fits no tree of the run: check it with focus verify %s", s.RolloutID, run.Dir))
		}
	}
}

func nodesByTree(run *dataset.Run) iter.Seq2[[]*dataset.Node, error] {
	return func(yield func([]*dataset.Node, error) bool) {
		var nodes []*dataset.Node
		for n, err := range run.Nodes() {
			if err != nil {
				yield(nil, err)
				return
			}
			if n.Parent == dataset.NoParent && nodes != nil {
				if !yield(nodes, nil) {
					return
				}
				nodes = nil
			}
			if int(n.Node) != len(nodes) || n.Parent >= n.Node {
				yield(nil, fmt.Errorf("node %d of tree %s is out of order: check the run with focus verify %s", n.Node, n.Tree, run.Dir))
				return
			}
			nodes = append(nodes, n)
		}
		if nodes != nil {
			yield(nodes, nil)
		}
	}
}

func treeOf(nodes []*dataset.Node) tree {
	t := make(tree, len(nodes))
	for i, n := range nodes {
		t[i] = &node{id: n.Node, open: n.Status == dataset.StatusOpen, empty: n.Turns == 0}
		switch {
		case n.Parent < 0:
		case hint.InNote(n.Note):
			// What follows a hint says nothing about the steps before it. So steps and pairs leave that branch out.
			t[n.Parent].open = true
		default:
			t[n.Parent].children = append(t[n.Parent].children, t[i])
		}
	}
	return t
}

// add takes a row, unless it belongs to the next tree. That can have the same id if a training was rolled back.
func (t tree) add(s *dataset.Sample) bool {
	if len(s.Branch) == 0 || slices.Min(s.Branch) < 0 || int(slices.Max(s.Branch)) >= len(t) {
		return false
	}
	end := t[s.Branch[len(s.Branch)-1]]
	if end.hasAllRows() || len(end.children) > 0 {
		return false
	}
	end.rows = append(end.rows, s)
	// The reward of a stopped rollout says nothing about how it would have ended.
	if s.IsLastRow && s.RolloutReward() != nil && !s.Info.Hinted && s.StopReason != rollout.StopLot {
		for _, id := range s.Branch {
			t[id].scored = append(t[id].scored, end)
		}
	}
	return true
}

// treeExamples iterates over the steps or pairs of the chosen trees. It stops after an error.
func (c *Chosen) treeExamples(of func(tree) ([]example, error)) iter.Seq2[example, error] {
	return func(yield func(example, error) bool) {
		c.Trees, c.Unfit = 0, 0
		for t, err := range trees(c.run) {
			var all []example
			if err == nil && len(t[0].scored) > 0 && c.takenTrees[t[0].scored[0].lastRow().TreeID] {
				c.Trees++
				all, err = t.examples(of)
			}
			if err != nil {
				yield(example{}, err)
				return
			}
			for _, e := range all {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

func (t tree) examples(of func(tree) ([]example, error)) ([]example, error) {
	if t.stopsAfterFork() {
		return nil, errStoppedAfterFork
	}
	t.measure()
	return of(t)
}

// mainRows returns the rows of the main agent that can be trained, or nil if agents have their own scores. The rows
// of a probe get the kinds that they would have in any other rollout.
func (n *node) mainRows() (rows []*dataset.Sample) {
	for _, s := range n.rows {
		if s.Agent != "" || s.Info.AgentRewards != nil || s.Unused() {
			continue
		}
		row := *s
		row.Kind = dataset.KindTask
		if s.Info.Turns[0].Fold != nil {
			row.Kind = dataset.KindFold
		}
		rows = append(rows, &row)
	}
	return rows
}
