// Package batches measures the time of a batch on simulated GPUs, over a bound that no client can beat.
//
// Invariants:
//
//  1. Each player has replicas of its own, from `focus fake-server --gpu`. They give the time and the bound.
//  2. The players of a job play at the same time, so a busy machine delays them all.
//  3. focus plays the job file, with no key that tunes it. The loop plays the same shape of job on
//     ids alone, with no template, log or rows. It starts everything at once, and keeps each
//     conversation on one replica, or leaves the choice to the real vllm-router.
//  4. The loop also plays behind a semaphore, with the limit that was fastest in a race before.
//  5. focus and the loop draw other random lengths, so each player has its own bound. One whose work
//     is not near that of focus is an error, not a result.
//
// The package does not decide whether a result is good enough.
package batches
