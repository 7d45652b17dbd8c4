package tally

import (
	"slices"

	"focus/search"
)

// Trees counts the groups of a search that branches below the root.
type Trees struct {
	// Branchable counts those that have reached a place to branch. Unbranchable counts those that ended without one.
	Branchable   int `json:"with_branch_point"`
	Unbranchable int `json:"without_branch_point"`
}

func (t *Trees) add(o Trees) {
	t.Branchable += o.Branchable
	t.Unbranchable += o.Unbranchable
}

// Reached notes whether an expansion has found a place to branch. It does not wait for the end of the tree,
// because the trees without such a place end first.
func (c *Counters) Reached(path []search.Checkpoint) {
	if !slices.ContainsFunc(path, func(at search.Checkpoint) bool { return at.Branchable }) {
		return
	}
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
