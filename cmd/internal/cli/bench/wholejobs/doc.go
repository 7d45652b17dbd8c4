// Package wholejobs measures the jobs of package bench/jobs from the start of a process to its end.
//
// Invariants:
//
//  1. The players of a job take turns on one fake server, and the first one changes each time. A
//     ratio compares runs of the same repeat.
//  2. CPU time and memory are those of a player with all its child processes, without the server.
//  3. A player that did less or other work than focus is an error, not a result. The server counts.
//
// The package does not decide whether a result is good enough.
package wholejobs
