// Package figures has the rules behind the numbers that people are shown. A running job and each reader of its
// files use them, so they agree.
//
//  1. Each rollout that has ended has one [Role]. Only the role [Counted] enters a mean, a success or pass@k.
//  2. A failure of the infrastructure never makes a task unsolved. A search that finishes no rollout does.
//  3. A hinted rollout solves no task.
//  4. A hinted branch changes no value above it. One that is apart gives only its parent a value, and never the root.
//
// Training uses none of this: a credit has its own values.
package figures
