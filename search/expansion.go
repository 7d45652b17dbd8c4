package search

import (
	"focus/rollout"
)

// Pick is the choice of an allocator: where to continue, and how.
type Pick struct {
	// From is the node to continue. From the root, the environment is reset.
	From NodeID
	// Tree puts a rollout from the root into an existing subtree: it is the
	// child of the root where that subtree begins. 0 starts a new subtree. See
	// [Tree.Subtrees].
	Tree NodeID
	// Decisions is the number of decisions to make. The expansion ends at the
	// next branch point. 0 plays to the end of the rollout.
	Decisions int
	// Keep makes a node at every branch point on the way.
	Keep bool
	// Probe marks a rollout that only estimates a value and is never trained.
	Probe bool
	// Prior is recorded with the node; nil if the allocator has none.
	Prior *float64
	// Apart says that the rollout is compared only with the others that begin so at this node. The turns
	// before it are only its context.
	Apart bool
	// Chance is the chance that the expansion is played; see [Fork]. 0 means always. Only [Rounds] checks it.
	Chance float64 `json:",omitempty"`
	// Note says for people why this is chosen. It is recorded with the node.
	Note string
	// Hint is given to the new branch. It can be nil. [Search.Apply] refuses one with other messages than texts of the
	// user or the system.
	Hint *rollout.Hint `json:"-"`
}

// Expansion is a request to play from a node.
type Expansion struct {
	Pick
	// Ticket numbers the expansions of a tree from 0.
	Ticket int
	// Branch is the name of the new branch; see [rollout.State].
	Branch string
	// Pass and Allocator made the request.
	Pass      int
	Allocator string
	// Sampling has the sampling parameters of its replies.
	Sampling Sampling
	// Reserved is the most that it may cost.
	Reserved Cost
	// Stopped says that the lot of [Pick].Chance has ended the rollout. Play nothing, and apply [Expansion.Stop].
	Stopped bool `json:",omitempty"`
}

// Checkpoint is a state that an expansion reached.
type Checkpoint struct {
	State rollout.State
	// Branchable says that the search may continue from here.
	Branchable bool
	// Estimate of the value model; nil if there is none.
	Estimate *float64
	// Replay is the number of tool calls that rebuild the environment here.
	Replay int
}

// Result is the result of an expansion.
type Result struct {
	Ticket int
	// Path has the checkpoints that were reached, at least one, from top to
	// bottom. The last one is where the expansion ended, also after a failure.
	Path []Checkpoint
	// Attempt is the number of tries, from 1.
	Attempt int
	// Failure is set if the infrastructure failed and there are no more tries.
	Failure *rollout.Failure
	// Cost of all tries.
	Cost Cost
}

// End returns the checkpoint where the expansion ended.
func (r Result) End() Checkpoint { return r.Path[len(r.Path)-1] }
