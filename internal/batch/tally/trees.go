package tally

import (
	"slices"

	"focus/search"
)

// Trees counts the groups of a search that branches below the root.
type Trees struct {
	// Branchable counts those that have reached a place to branch, or whose search has hinted or asked.
	// Unbranchable counts those that ended without that.
	Branchable   int `json:"with_branch_point"`
	Unbranchable int `json:"without_branch_point"`
}

func (t *Trees) add(o Trees) {
	t.Branchable += o.Branchable
	t.Unbranchable += o.Unbranchable
}

// Reached notes whether an expansion has found a place to branch, or has a hint. It does not wait for the end of the tree,
// because the trees without such a place end first.
func (c *Counters) Reached(path []search.Checkpoint) {
	canBranch := slices.ContainsFunc(path, func(at search.Checkpoint) bool { return at.Branchable })
	if canBranch || len(path) > 0 && path[len(path)-1].State.Hint != nil {
		c.Steered()
	}
}

// Steered notes that a search has more than independent rollouts: it can branch, or it hints or asks.
func (c *Counters) Steered() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Trees.Branchable = 1
}

// TreeEnded counts a complete tree that had no place to branch, unless all its rollouts have failed.
func (c *Counters) TreeEnded() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.t.Trees.Branchable == 0 && c.t.Finished > c.t.Failed {
		c.t.Trees.Unbranchable = 1
	}
}
