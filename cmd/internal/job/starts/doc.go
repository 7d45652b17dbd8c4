// Package starts decides after how many turns of its solved conversation a task starts, and finds such
// conversations in earlier runs and in its own. The engine plays them.
//
// The rule, for a conversation of n replies and a step of n/8, rounded up, unless the job names one:
//
//  1. The first start is one step before the end.
//  2. If the share [Config].Pass of a group succeeds, the start moves earlier: by twice the last move, but at
//     most by one step unless all have succeeded. So a task that is easy reaches the root in a few visits.
//  3. If none succeeds, it moves later by half the last move, also from the root. The move after that is halved
//     again, so the start stays between the places that are too easy and too hard.
//  4. A group says nothing if it has no reward, if its conversation was not reproduced, or if the start has
//     moved since it began.
//  5. A start belongs to the source, the id of the task and the text of the conversation. So it is found again
//     for rows that a trainer brings, and a changed conversation begins anew.
//
// With [Config].Own, a task that brings no conversation keeps the best success of its first group that has one,
// even if a branch has found it. It forgets that success when a group passes from the root, or when it is not reproduced.
//
// This is a reverse curriculum. Methods that start near the end of a success and move back:
// arXiv 2512.24873, and CRPS (ACL Findings 2026).
package starts
