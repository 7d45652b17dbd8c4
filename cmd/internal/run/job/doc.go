// Package job turns a job file into a run: it opens what the file names, and gives the engine its
// tasks and the folder for its groups.
//
// A [Mode] says where the tasks come from, and [Workers] where they are played.
//
// Invariants:
//
//  1. A job with a mistake is refused before anything starts. The error names all
//     problems by their keys.
//  2. A run can be resumed after every end, also after a kill between any two writes.
//     Groups in the manifest are not played again. The others are, and the log of replies
//     answers what was answered before, so the rows and the counts are those of a run
//     that was never stopped.
//  3. A resumed run has the same values in use as before, however its keys are written. If a value
//     cannot be known, the keys must be written in the same way.
//  4. The package knows the description of each [Kind], and the abilities of what it builds. By name it
//     knows only the kinds that stand for an absent section.
//
// Example:
//
//	plan, err := job.Load(registry, "job.yaml", nil)
//	summary, err := plan.Run(ctx, job.Options{Out: "runs/1"})
//
// The package prints nothing. It reports progress to a function of the caller.
package job
