package group

import (
	"cmp"
	"fmt"

	"focus/dataset"
	"focus/internal/hint"
	"focus/internal/returns"
	"focus/internal/runseed"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Converter gives a searched tree its advantages, and turns it into the input of [dataset.Build]. [Player.Rows] fills
// one for you. Only Estimate is required.
type Converter struct {
	// Estimate computes the advantages, as [credit.Estimator.Estimate] does. It is called with an empty agent for the
	// whole rollouts. If the agents of a program have their own scores, it is then called once for each of them.
	Estimate func(agent string, numbers credit.Tree) (*credit.Credit, error)
	// Amend may change the nodes before each call of Estimate, for example to set [credit.Node].Mistake. The nodes of an
	// agent begin as a copy of the amended ones of the whole rollouts.
	Amend func(agent string, numbers credit.Tree) error
	// Seed is the seed of the run, in decimal digits. The ids of the group and of its rollouts follow from it.
	Seed string
	// Planned is the weight of the root; see [RootWeight] and [credit.Tree].
	Planned int
	// FoldRules are for [credit.FoldShape]. Default: none.
	FoldRules FoldRules
	// Judged says that the rewards in [rollout.State].Parts replace those of the environment.
	Judged bool
	// ComparesHints lets Estimate compare branches that were given different hints. Default: they are apart.
	ComparesHints bool
	// UnscoredKeepLoss leaves the loss mask on the own turns of a branch without a reward, as older runs have it.
	UnscoredKeepLoss bool
}

// Convert returns the tree as package dataset takes it. Tools and Text are left to the caller.
func (c Converter) Convert(t *search.Tree) (dataset.Tree, error) {
	numbers, err := c.numbersOf(t)
	if err == nil {
		err = c.amend("", numbers)
	}
	if err != nil {
		return dataset.Tree{}, err
	}
	worth, err := c.Estimate("", numbers)
	if err != nil {
		return dataset.Tree{}, fmt.Errorf("credit: %w", err)
	}
	seed := runseed.Seed(c.Seed)
	out := dataset.Tree{ID: t.ID, Group: seed.Group(t.Task), Task: t.Task, OutcomeAdaptive: t.OutcomeAdaptive(), ZeroSpread: worth.ZeroSpread}
	for n := range t.Nodes() {
		at := dataset.Checkpoint{
			Parent: n.Parent, State: n.State, Visits: n.Visits, Value: cmp.Or(worth.Nodes[n.ID].Value, n.Estimate), Prior: n.Expansion.Prior,
			Proposal: n.Expansion.Sampling.Name, Allocator: n.Expansion.Allocator, Pass: n.Expansion.Pass,
			Rollout: seed.Rollout(t.Task, n.State.Branch),
			Attempt: n.Attempt, Probe: n.Probe(), LeftOut: leftOut(n, worth), Apart: numbers.Nodes[n.ID].Apart, Estimate: n.Estimate,
		}
		if n.Parent == n.Expansion.From {
			at.Note = n.Expansion.Note
		}
		at.Advantages, at.Weight = worth.Turns(int(n.ID))
		at.Weights = c.turnWeights(t, n, worth)
		out.Nodes = append(out.Nodes, at)
	}
	err = c.creditAgents(t, numbers, &out)
	return out, err
}

func (c Converter) amend(agent string, numbers credit.Tree) error {
	if c.Amend == nil {
		return nil
	}
	return c.Amend(agent, numbers)
}

// turnWeights returns the weight of each turn of an edge, where 0 masks a turn. It is nil if none is masked.
func (c Converter) turnWeights(t *search.Tree, n *search.Node, worth *credit.Credit) []float64 {
	if c.UnscoredKeepLoss || worth.Nodes[n.ID].Advantage != nil {
		return worth.TurnWeights(int(n.ID))
	}
	// A branch whose reward broke has the advantages of its shared turns, so a trainer takes its row. Its own
	// tokens would then count in a KL term and in a mean over tokens.
	for above := range t.Path(n.ID) {
		if worth.Nodes[above.ID].Advantage != nil {
			return make([]float64, n.State.Len()-t.Node(n.Parent).State.Len())
		}
	}
	return worth.TurnWeights(int(n.ID))
}

// leftOut says why a rollout is not trained. It is empty if the rollout is trained.
func leftOut(n *search.Node, worth *credit.Credit) string {
	switch {
	case n.Pruned:
		return dataset.InvalidPruned
	case n.Failure != nil || !n.State.Done():
		return ""
	case n.State.Reason() == rollout.StopPictureToken:
		return dataset.InvalidPictureToken
	case worth.Nodes[n.ID].Masked:
		return dataset.InvalidOverlong
	case worth.Dropped:
		return dataset.InvalidZeroSpread
	case worth.Nodes[n.ID].Skipped:
		return dataset.InvalidMasked
	}
	return ""
}

// numbersOf converts a tree for the estimators. It has the same nodes, with rewards instead of checkpoints.
func (c Converter) numbersOf(t *search.Tree) (credit.Tree, error) {
	out := credit.Tree{Task: string(t.Task.ID), Nodes: make([]credit.Node, t.Len()), Planned: c.Planned}
	shaped := make([][]float64, t.Len())
	if c.FoldRules != (FoldRules{}) {
		var err error
		shaped, err = c.FoldRules.shapeTree(t)
		if err != nil {
			return credit.Tree{}, err
		}
	}
	for n := range t.Nodes() {
		turns, err := t.Edge(n.ID)
		if err != nil {
			return credit.Tree{}, err
		}
		node := c.nodeOf(n, turns)
		node.Shaping = shaped[n.ID]
		if n.Depth > 1 {
			node.Subtree = out.Nodes[n.Parent].Subtree
		}
		out.Nodes[n.ID] = node
	}
	return out, nil
}

// nodeOf returns the numbers that follow from one node and the turns of its edge.
func (c Converter) nodeOf(n *search.Node, turns []*rollout.Turn) credit.Node {
	out := credit.Node{Parent: int(n.Parent), Subtree: int(n.TreeOf()), Probe: n.Probe(), Apart: n.BeginsApart(), Turns: len(turns)}
	for _, turn := range turns {
		if turn.Unused() == "" {
			out.Tokens += turn.Context.Len() - turn.PrefixLen
		}
		out.EdgeReward += turn.Penalty
		out.EdgeReward += c.shares().Step(turn)
	}
	// The estimator may compare only branches that were given the same.
	if h := n.Hint(); h != nil && !c.ComparesHints {
		out.Apart = true
		out.Hint = hint.Key(h)
	}
	if Compared(n) {
		out.End = &n.State
		out.Truncated = n.State.Truncated || n.State.Reason().Truncated()
		c.setReward(&out, n.State)
	}
	return out
}

func (c Converter) setReward(leaf *credit.Node, end rollout.State) {
	leaf.Reward = c.shares().Outcome(end)
	// The filter for groups without spread must not take a penalty for a difference of the rewards.
	if reward, scored := end.Reward(); scored {
		leaf.Filter = &reward
	}
}

func (c Converter) shares() returns.Shares { return returns.Shares{Judged: c.Judged} }

// Compared reports whether a node is the end of a rollout whose reward counts for the advantages of its group. One that
// has failed or was pruned does not count. Nor does one that has sampled a token of pictures, because it is not trained:
// with the rewards 1, 1 and its 0, the other two would both be pushed up.
func Compared(n *search.Node) bool {
	return n.Failure == nil && n.State.Done() && !n.Pruned && n.State.Reason() != rollout.StopPictureToken
}
