// Package harness has what the parts of `focus bench` need to play a job: a temporary folder with the
// job files, Python, a fake server, and a way to run a program and measure it.
//
// Invariants:
//
//  1. The CPU time and the memory of a program include those of its child processes.
//  2. A run of focus that did not play every task, or left a rollout without a reward, is an error.
//     A job that fails quickly would look fast.
//
// The package does not know the workloads or the peers, and it compares nothing.
package harness
