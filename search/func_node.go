package search

import (
	"slices"
	"strings"

	"focus/rollout"
)

// FuncNode is a [Node] as a [Func] sees it: the state of a rollout after a turn, a segment or a fold. Outcomes are
// behind methods, so that the rows can say whether the search has read them. A node has one address, and so can be
// the key of a map.
type FuncNode struct {
	// ID is the number of the node in the tree, and in the files of a run.
	ID NodeID
	// Parent is the node before this one. It is nil at the root.
	Parent *FuncNode

	node       *Node
	run        *FuncRun
	isReleased bool
}

// Times returns a list that has the node count times. In [Fork].From, it gives that many branches.
func (n *FuncNode) Times(count int) []*FuncNode { return slices.Repeat([]*FuncNode{n}, count) }

// Done reports whether the rollout has ended here, also by a failure.
func (n *FuncNode) Done() bool { return n.node.State.Done() || n.node.Failure != nil }

// Failed reports whether the rollout has ended without a reward, as when its environment broke. A reward that broke
// counts only with [Func].ReadsRewards.
func (n *FuncNode) Failed() bool {
	if n.node.Failure != nil {
		return true
	}
	if !n.run.f.ReadsRewards || !n.Done() {
		return false
	}
	_, isScored := n.node.State.Reward()
	return !isScored
}

// Reward returns the reward of the rollout. ok is false before its end, and if it has failed: do not take that for
// a 0. Without [Func].ReadsRewards, the search fails.
func (n *FuncNode) Reward() (reward float64, ok bool) {
	if !n.run.f.ReadsRewards {
		_ = n.run.refuse(misusef("the search reads a reward, which is computed later unless you set Func.ReadsRewards"))
		return 0, false
	}
	if !n.Done() || n.Failed() {
		return 0, false
	}
	n.run.MarkRead()
	return n.node.State.Reward()
}

// Value returns the estimate of the value model. ok is false if there is none. Without [Func].ReadsValues, the search
// fails.
func (n *FuncNode) Value() (value float64, ok bool) {
	if !n.run.f.ReadsValues {
		_ = n.run.refuse(misusef("the search reads a value: set Func.ReadsValues"))
		return 0, false
	}
	if n.node.Estimate == nil {
		return 0, false
	}
	n.run.MarkRead()
	return *n.node.Estimate, true
}

// Messages returns the episode up to the node, including messages that a context manager has removed. An unfinished
// reply is its last message. The environment makes the prompt, so the search fails if it reads the root's messages
// before its first Expand.
func (n *FuncNode) Messages() []rollout.Message {
	tree := n.run.view.tree
	if tree.Len() == 1 {
		_ = n.run.refuse(misusef("the root has its messages only after the first Expand. Until then, read FuncTree.Task"))
	}
	return tree.Messages(n.ID)
}

// Text returns what the policy has sampled for the task since the parent, without special tokens. A fold has none.
func (n *FuncNode) Text() string { return n.textOf(n.turnsWith((*rollout.Turn).IsReply)...) }

// Logprobs returns the logprob of each token that was sampled for Text, with the token that ends a reply. If the
// policy gives none, the search fails.
func (n *FuncNode) Logprobs() []float32 { return n.logprobsOf(n.turnsWith((*rollout.Turn).IsReply)) }

// Notes returns the trained notes that the policy has written since the parent, or an empty text.
func (n *FuncNode) Notes() string {
	var texts []string
	for _, t := range n.turnsWith(isNotes) {
		texts = append(texts, n.textOf(t))
	}
	return strings.Join(texts, "\n\n")
}

// NotesLogprobs returns the logprob of each token that was sampled for [FuncNode.Notes]. If the policy
// gives none, the search fails.
func (n *FuncNode) NotesLogprobs() []float32 { return n.logprobsOf(n.turnsWith(isNotes)) }

// Folds returns how often the context was rewritten since the root.
func (n *FuncNode) Folds() int { return n.node.Folds() }

func isNotes(t *rollout.Turn) bool { return t.Tag == rollout.TagFold && t.Main() }

// turnsWith returns the turns between a node's parent and the node that meet a condition.
func (n *FuncNode) turnsWith(isWanted func(*rollout.Turn) bool) []*rollout.Turn {
	// Edge cannot fail here, because the search has checked the edge when it joined the tree.
	turns, _ := n.run.view.tree.Edge(n.ID)
	return slices.DeleteFunc(slices.Clone(turns), func(t *rollout.Turn) bool { return !isWanted(t) })
}

func (n *FuncNode) textOf(turns ...*rollout.Turn) string {
	if len(turns) == 0 {
		return ""
	}
	if n.run.can.Text == nil {
		_ = n.run.refuse(misusef("the search reads a text: give Search.Plan the function Abilities.Text"))
		return ""
	}
	var ids []rollout.TokenID
	for _, t := range turns {
		ids = append(ids, t.Sampled()...)
	}
	return n.run.can.Text(ids)
}

func (n *FuncNode) logprobsOf(turns []*rollout.Turn) (all []float32) {
	for _, t := range turns {
		if len(t.Logprobs) < t.Context.Len()-t.PrefixLen {
			_ = n.run.refuse(misusef("the search reads logprobs, and the policy gives none: use a token endpoint"))
			return nil
		}
		all = append(all, t.Logprobs...)
	}
	return all
}
