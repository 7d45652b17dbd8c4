package convert

import (
	"cmp"
	"fmt"
	"strings"

	"focus/dataset"
	"focus/internal/fault/blame"
	"focus/internal/resume/runseed"
	"focus/internal/turn/hint"
	"focus/internal/turn/returns"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Converter gives a searched tree its advantages, and turns it into the input of [dataset.Build]. Only Estimate is
// required.
type Converter struct {
	// Estimate computes the advantages, as [credit.Estimator.Estimate] does. It is called with an empty agent for the
	// whole rollouts. If the agents of a program have their own scores, it is then called once for each of them.
	Estimate func(agent string, numbers credit.Tree) (*credit.Credit, error)
	// Amend may change the nodes before each call of Estimate, for example to set [credit.Node].Mistake. The nodes of a
	// single agent begin as a copy of the nodes that Amend has made for the whole rollouts.
	Amend func(agent string, numbers credit.Tree) error
	// Seed is the seed of the run, in decimal digits. The ids of the group and of its rollouts follow from it.
	Seed string
	// Planned is the weight of the root; see [RootWeight] and [credit.Tree].
	Planned int
	// FoldRules are the rules by which [credit.FoldShape] rewards and penalises single turns. Default: none.
	FoldRules FoldRules
	// Judged says that the rewards in [rollout.State].Parts replace the environment's rewards.
	Judged bool
	// ComparesHints lets Estimate compare branches that were given different hints. By default, only branches with the
	// same hint are compared.
	ComparesHints bool
}

// Convert computes the advantages of a searched tree, and returns the input of [dataset.Build]. The caller sets its
// fields Tools and Text.
func (c Converter) Convert(t *search.Tree) (dataset.Tree, error) {
	numbers, err := c.numbersOf(t)
	if err == nil {
		err = c.amend("", numbers)
	}
	if err != nil {
		return dataset.Tree{}, err
	}
	credits, err := c.Estimate("", numbers)
	if err != nil {
		return dataset.Tree{}, fmt.Errorf("credit: %w", err)
	}
	seed := runseed.Seed(c.Seed)
	out := dataset.Tree{ID: t.ID, Group: seed.Group(t.Task), Task: t.Task, OutcomeAdaptive: t.OutcomeAdaptive(), ZeroSpread: credits.ZeroSpread}
	for n := range t.Nodes() {
		at := dataset.Checkpoint{
			Parent: n.Parent, State: n.State, Visits: n.Visits, Value: cmp.Or(credits.Nodes[n.ID].Value, n.Estimate), Prior: n.Expansion.Prior,
			Proposal: n.Expansion.Sampling.Name, Allocator: n.Expansion.Allocator, Pass: n.Expansion.Pass,
			Rollout: seed.Rollout(t.Task, n.State.Branch),
			Attempt: n.Attempt, Probe: n.Probe(), LeftOut: leftOut(n, credits), Apart: numbers.Nodes[n.ID].Apart, Estimate: n.Estimate,
		}
		if n.Parent == n.Expansion.From {
			at.Note = n.Expansion.Note
		}
		if n.State.Done() {
			at.Earned = c.shares().Earned(n.State)
		}
		at.Advantages, at.Weight = credits.Turns(int(n.ID))
		at.Weights = c.turnWeights(t, n, credits)
		out.Nodes = append(out.Nodes, at)
	}
	c.markLots(t, numbers, &out)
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
func (c Converter) turnWeights(t *search.Tree, n *search.Node, credits *credit.Credit) []float64 {
	if credits.Nodes[n.ID].Advantage != nil {
		return credits.TurnWeights(int(n.ID))
	}
	// A branch without a reward still has the advantages of its shared turns, so a trainer takes its sequence. Its own
	// turns get the weight 0, or their tokens would count in a KL term and in a mean over tokens.
	for above := range t.Path(n.ID) {
		if credits.Nodes[above.ID].Advantage != nil {
			return make([]float64, n.State.Len()-t.Node(n.Parent).State.Len())
		}
	}
	return credits.TurnWeights(int(n.ID))
}

// leftOut says why a rollout is not trained. It is empty if the rollout is trained.
func leftOut(n *search.Node, credits *credit.Credit) string {
	switch {
	case n.Pruned:
		return dataset.InvalidPruned
	case n.Failure != nil || !n.State.Done():
		return ""
	case isOnlyScored(n.State.Reason()):
		// The row names the stop reason, spelled as in [dataset.InvalidPictureToken].
		return strings.ReplaceAll(string(n.State.Reason()), "_", "-")
	case credits.Nodes[n.ID].Masked:
		return dataset.InvalidOverlong
	case credits.Dropped:
		return dataset.InvalidZeroSpread
	case credits.Nodes[n.ID].Skipped:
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

// nodeOf returns the estimator's input for one node: its tokens, its rewards and its place in the tree. turns are the
// turns of the edge that leads to the node.
func (c Converter) nodeOf(n *search.Node, turns []*rollout.Turn) credit.Node {
	out := credit.Node{Parent: int(n.Parent), Subtree: int(n.TreeOf()), Probe: n.Probe(), Apart: n.BeginsApart(), Turns: len(turns)}
	out.Chance = n.Chance()
	out.Stopped = n.Expansion.Stopped
	for _, turn := range turns {
		if turn.Unused() == "" {
			out.Tokens += turn.Context.Len() - turn.PrefixLen
		}
		out.EdgeReward += turn.Penalty
		out.EdgeReward += c.shares().Step(turn)
	}
	// A hinted branch is set apart, because the estimator may compare only branches that were given the same hint.
	if h := n.Hint(); h != nil && !c.ComparesHints {
		out.Apart = true
		out.Hint = hint.Key(h)
	}
	if Compared(n) {
		out.End = &n.State
		out.Truncated = n.State.Truncated || n.State.Reason().Truncated()
		c.setReward(&out, n.State)
	}
	if n.Failure != nil && !isNoSample(n.Failure) {
		out.Failed = true
	}
	return out
}

// isNoSample reports whether a branch has failed because it could not return to its fork. That never happens to a rollout
// that ends before the fork. So its siblings must get its weight, or long rollouts would count less.
func isNoSample(f *rollout.Failure) bool {
	return f.Cause == blame.CauseReplayDiffers || strings.HasPrefix(f.Cause, blame.NotReproduced)
}

func (c Converter) setReward(leaf *credit.Node, end rollout.State) {
	leaf.Reward = c.shares().Outcome(end)
	leaf.Failed = leaf.Reward == nil
	// The filter for zero-variance groups gets the reward without penalties, so that a penalty does not count as a
	// difference between rewards.
	if reward, scored := end.Reward(); scored {
		leaf.Filter = &reward
	}
}

func (c Converter) shares() returns.Shares { return returns.Shares{Judged: c.Judged} }

// Compared reports whether a node is the end of a rollout whose reward counts for the advantages of its group. A
// rollout that has failed or was pruned does not count. Nor does a rollout that is scored but not trained, such as one
// that has sampled an image token: with the rewards 1, 1 and its 0, the other two would both be pushed up.
func Compared(n *search.Node) bool {
	return n.Failure == nil && n.State.Done() && !n.Pruned && !isOnlyScored(n.State.Reason())
}

// isOnlyScored reports whether a rollout with this reason has a reward, but is not trained.
func isOnlyScored(why rollout.StopReason) bool { return why.Scored() && !why.Trained() }
