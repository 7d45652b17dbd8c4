package dataset

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/text/figures"
	"focus/rollout"
)

// ErrNoTree: the run has no tree with this name.
var ErrNoTree = errors.New("no such tree")

// TreeView is a tree of a run, as read from its rows.
type TreeView struct {
	Tree rollout.TreeID `json:"tree_id"`
	// Group is empty if every rollout failed before its first turn.
	Task  rollout.TaskID  `json:"task_id"`
	Group rollout.GroupID `json:"group_id"`
	// Strategy and Estimator of the run.
	Strategy  string `json:"strategy"`
	Estimator string `json:"estimator"`
	// OutcomeAdaptive and ZeroSpread are those of its rows.
	OutcomeAdaptive bool        `json:"outcome_adaptive"`
	ZeroSpread      bool        `json:"zero_spread"`
	Nodes           []*NodeView `json:"nodes"`

	// solvedAbove is [Metadata.SolvedAbove] of the run.
	solvedAbove float64
}

// NodeView is a checkpoint and the edge that leads to it. Fields about turns
// are empty if no rollout with rows passes here.
type NodeView struct {
	Node   int32 `json:"node"`
	Parent int32 `json:"parent"`
	// IDs are those of [Node]. No row has the tokens of an edge that the search left open.
	IDs []rollout.TokenID `json:"-"`
	// Turns and Tokens are the numbers of sampled turns and tokens of the edge.
	Turns  int32    `json:"turns"`
	Tokens int32    `json:"tokens"`
	Status string   `json:"status"`
	Visits int32    `json:"visits"`
	Value  *float64 `json:"value"`
	Prior  *float64 `json:"prior"`
	Reward *float64 `json:"reward"`
	// Expected is the reward to expect here, as the mean over the children. People are shown this value,
	// because Value depends on the credit. It is nil at the end of a rollout.
	Expected *float64 `json:"expected_reward,omitempty"`
	// Apart says that a branch begins here which is compared apart, and Hinted that one begins with a hint.
	Apart  bool `json:"apart,omitempty"`
	Hinted bool `json:"hinted,omitempty"`
	// Proposal names the sampling parameters of the edge. Allocator and Pass
	// requested it.
	Proposal  string `json:"proposal"`
	Allocator string `json:"allocator"`
	Pass      int32  `json:"pass"`
	// Note says why the search chose the edge.
	Note string `json:"note,omitempty"`
	// Advantages and Weights have one number for each turn; null means that
	// there is no credit.
	Advantages []float32 `json:"advantages"`
	Weights    []float32 `json:"weights"`
	// Folds counts the rewrites of the context after its turns, and RejectedFolds the notes that were rejected.
	Folds         int `json:"folds"`
	RejectedFolds int `json:"rejected_folds"`
	ToolCalls     int `json:"tool_calls"`
	// FailedCalls counts turns with a tool call that could not be parsed or
	// executed.
	FailedCalls int `json:"failed_calls"`
	// Rollout is the id of the rollout that ended here. Probe says that it only
	// estimates a value. Invalid says why it is not trained; empty if it is.
	Rollout rollout.RolloutID `json:"rollout_id,omitempty"`
	Probe   bool              `json:"probe"`
	Invalid string            `json:"invalid,omitempty"`
	// Lot is the lot that the path has survived just before this edge, or nil.
	Lot *LotInfo `json:"lot,omitempty"`

	// role is that of the rollout, or empty.
	role figures.Role
	// estimatedReward is [Info].EstimatedReward of the rollout.
	estimatedReward *float64
}

// Tree returns the tree of the task with this id, or the tree whose id begins
// with name.
func (r *Run) Tree(name string) (*TreeView, error) {
	var byTask, byID foundTrees
	for p, err := range r.Parts() {
		if err != nil {
			return nil, fmt.Errorf("find tree %s: %w", name, err)
		}
		for i, t := range p.Trees {
			switch {
			case name == "":
			case string(t.Task) == name, taskName(t.Source, t.Task) == name:
				byTask.add(p, i)
			case strings.HasPrefix(string(t.ID), name):
				byID.add(p, i)
			}
		}
	}
	found := byTask
	if found.count == 0 {
		found = byID
	}
	switch found.count {
	case 0:
		return nil, fmt.Errorf("find tree %s in %s: %w; give the id of a task, or the beginning of a tree_id", name, r.Dir, ErrNoTree)
	case 1:
		view, _, err := r.TreeAt(found.first[0].part, found.first[0].tree)
		return view, err
	}
	if byTask.count > 0 {
		return nil, fmt.Errorf("find tree %s in %s: the task has %d trees, such as %s and %s; give a tree_id", name, r.Dir, found.count, found.first[0].id(), found.first[1].id())
	}
	return nil, fmt.Errorf("find tree %s in %s: both %s and %s match; give more of the tree_id", name, r.Dir, found.first[0].id(), found.first[1].id())
}

// foundTrees counts trees. It keeps only the two that an error names, because each holds its part in memory.
type foundTrees struct {
	first [2]foundTree
	count int
}

func (f *foundTrees) add(p *Part, tree int) {
	if f.count < len(f.first) {
		f.first[f.count] = foundTree{p, tree}
	}
	f.count++
}

type foundTree struct {
	part *Part
	tree int
}

func (f foundTree) id() rollout.TreeID { return f.part.Trees[f.tree].ID }

// TreeAt returns tree i of a part, and the rows of its rollouts. It reads only the record batches of the tree.
func (r *Run) TreeAt(p *Part, i int) (*TreeView, []*Sample, error) {
	md := p.at.Nodes.Metadata
	out := &TreeView{Tree: p.Trees[i].ID, Task: p.Trees[i].Task, Strategy: md.Strategy, Estimator: md.Estimator, solvedAbove: md.SolvedAbove()}
	nodes, err := r.nodesOf(p, i)
	if err != nil {
		return nil, nil, fmt.Errorf("read tree %s: %w", out.Tree, err)
	}
	at := map[int32]*NodeView{}
	for _, n := range nodes {
		v := viewOf(n)
		at[n.Node] = v
		out.Nodes = append(out.Nodes, v)
	}
	samples, err := r.TreeRows(p, i)
	if err != nil {
		return nil, nil, fmt.Errorf("read tree %s: %w", out.Tree, err)
	}
	seen := map[place]bool{}
	for _, s := range samples {
		out.add(s, at, seen)
	}
	countEdgeFolds(samples, at)
	slices.SortFunc(out.Nodes, func(a, b *NodeView) int { return int(a.Node - b.Node) })
	out.markBranches(samples)
	out.measure()
	return out, samples, nil
}

// nodesOf returns the nodes of a tree.
func (r *Run) nodesOf(p *Part, tree int) ([]*Node, error) {
	if p.Pair.Nodes == nil {
		return nil, nil
	}
	to := len(p.at.Nodes.Batches)
	if tree+1 < len(p.Trees) {
		to = int(p.Trees[tree+1].Batch) + 1
	}
	id := p.Trees[tree].ID
	return rowsAt(r, *p.Pair.Nodes, p.at.Nodes, int(p.Trees[tree].Batch), to, rowsWhere(treeColumn, string(id), readNodes))
}

// TreeRows returns the rows of all rollouts of tree i of a part.
func (r *Run) TreeRows(p *Part, tree int) ([]*Sample, error) {
	from, to := -1, 0
	for i := range p.at.IDs {
		if p.Rollouts[i].Tree == int32(tree) {
			if from < 0 {
				from = i
			}
			to = i + 1
		}
	}
	if from < 0 {
		return nil, nil
	}
	first, last := p.at.batches(from, to)
	id := p.Trees[tree].ID
	return rowsAt(r, *p.Pair.Samples, p.at.Samples, first, last, rowsWhere(treeIDColumn, string(id), r.readSamples))
}

func viewOf(n *Node) *NodeView {
	return &NodeView{
		Node: n.Node, Parent: n.Parent, IDs: n.IDs, Turns: n.Turns, Tokens: n.Tokens, Status: n.Status, Visits: n.Visits,
		Value: n.Value, Prior: n.Prior, Reward: n.Reward, Proposal: n.Proposal, Allocator: n.Allocator, Pass: n.Pass, Note: n.Note,
	}
}

// add adds what a row says about the tree, about the end of its rollout, and
// about each turn that no earlier row has.
func (v *TreeView) add(s *Sample, at map[int32]*NodeView, seen map[place]bool) {
	v.Task, v.Group = s.TaskID, s.GroupID
	v.OutcomeAdaptive, v.ZeroSpread = v.OutcomeAdaptive || s.OutcomeAdaptive, v.ZeroSpread || s.Info.ZeroSpread
	markLots(s, at)
	if end := at[s.Branch[len(s.Branch)-1]]; end != nil {
		end.Rollout, end.Probe = s.RolloutID, s.Kind == KindProbe
		end.role = s.role()
		end.estimatedReward = s.Info.EstimatedReward
		if !s.Valid && !s.Unused() && end.Invalid == "" {
			end.Invalid = s.Info.Invalid
		}
	}
	for _, t := range s.Info.Turns {
		n := at[t.Node]
		if n == nil {
			continue
		}
		n.credit(t, s)
		if is := (place{t.Node, t.Turn}); !seen[is] {
			seen[is] = true
			n.count(t)
		}
	}
}

// countEdgeFolds counts each fold of a tree once, on the edge that has the turn before it.
func countEdgeFolds(samples []*Sample, nodes map[int32]*NodeView) {
	seen := map[foldPlace]bool{}
	first := 0
	for i, s := range samples {
		if !s.IsLastRow {
			continue
		}
		for _, at := range foldPlaces(samples[first : i+1]) {
			if n := nodes[at.after.node]; n != nil && !seen[at] {
				seen[at] = true
				n.Folds++
			}
		}
		first = i + 1
	}
}

// credit copies the advantage and weight of a turn from a row that has them.
func (n *NodeView) credit(t TurnInfo, s *Sample) {
	if t.N == 0 || t.Turn >= int(n.Turns) {
		return
	}
	if s.Advantages != nil {
		if n.Advantages == nil {
			n.Advantages = make([]float32, n.Turns)
		}
		n.Advantages[t.Turn] = s.Advantage(t)
	}
	if s.Weights != nil {
		if n.Weights == nil {
			n.Weights = make([]float32, n.Turns)
		}
		n.Weights[t.Turn] = s.Weights[t.At]
	}
}

// count counts the events of a turn.
func (n *NodeView) count(t TurnInfo) {
	n.ToolCalls += t.ToolCalls
	if t.Status == rollout.ParseMalformed || t.Status == rollout.ParseTruncated || t.Failure != nil && t.Failure.Class != rollout.FailureInfrastructure {
		n.FailedCalls++
	}
	if t.Fold != nil && t.Fold.Issue != "" {
		n.RejectedFolds++
	}
}
