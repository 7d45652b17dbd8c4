// Package trees compares tree search with independent rollouts that have the
// same number of generated tokens. It reads the files of finished runs.
//
// Invariants:
//
//  1. The cost of a tree is the number of tokens on all of its edges, also
//     those of probes and pruned rollouts. Its result is the trained rollouts
//     with a score.
//  2. A tree is compared with the first rollouts of a large group for the same
//     task, so many that their tokens come nearest to the tree's. Their order
//     is the order of requests, which does not depend on rewards.
//  3. If a group has too few tokens, its task is left out on both sides and
//     counted.
//
// To compare two runs:
//
//	tree, err := trees.Read("runs/tree-grpo")
//	group, err := trees.Read("runs/group")
//	row := trees.Compare("tree-grpo", tree, group)
package trees
