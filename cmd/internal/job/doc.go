// Package job turns a job file into a run: it opens what the file names, and gives the engine its
// tasks and the folder for its groups.
//
// A [Mode] says where the tasks come from, and [Workers] where they are played.
//
// A [Plan] is a job file whose keys are valid. [Plan.Open] makes a [Live] of it, which opens these parts,
// connects them to the engine, and closes them. No part refers back to the Live.
//
//   - [Algorithm] has the search strategy, the advantage estimator and the value model.
//   - [Sources] are the sources of the mixture, each with its tasks, environment, rewards and player.
//   - [Schedule] decides how many tasks are played, and in which order.
//   - [OpenModel] is the policy. It loads the weights of a run.
//   - teachers opens the teachers, and mistakeJudge the model that names the turns of mistakes.
//   - gatewayOnDemand starts the gateway for agent programs.
//   - sourceChecker refuses a source that does not work with the policy or the Algorithm.
//   - advisor warns if the Algorithm would teach a trainer little, or the wrong thing.
//   - runStore opens the log of replies and the rows, and refuses the run of another model or of other code.
//   - keptWarnings keeps the warnings of a run across a resume.
//   - closers closes what the other parts have opened, the last one first.
//
// Invariants:
//
//  1. A job with a mistake is refused before anything starts. The error names all
//     problems by their keys.
//  2. A run can be resumed after every end, also after a kill between any two writes.
//     Groups in the manifest are not played again. The others are, and the log of replies
//     answers what was answered before, so the rows and the counts are those of a run
//     that was never stopped. Only a training is resumed under other rules than it began with.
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
