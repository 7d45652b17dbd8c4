// Package convert turns a searched tree into the numbers that an estimator reads, and gives the tree the advantages
// that come back. The engine and package group share it.
//
// Invariants:
//
//  1. A rollout that has failed, was pruned or has no reward is in no baseline.
//  2. A rollout that has failed or has no reward keeps its weight, so that the others count as much as with it.
//  3. The weight of the root is fixed before anything is sampled; see [RootWeight].
package convert
