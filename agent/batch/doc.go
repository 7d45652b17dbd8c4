// Package batch is the engine as a library. It plays many tasks at once, and makes their training sequences:
//
//	job := batch.Job{
//		Agent:  agent.Config{Policy: model, Env: sums},
//		Search: search.Pairs{Roots: 4, Steps: 2},
//		Count:  100, // the environment makes the tasks
//	}
//	report, err := job.Run(ctx, "runs/first")
//
// [Job.Run] writes a folder of Arrow files, which [focus/dataset.Read] and the commands `focus verify`, `inspect` and
// `view` open. [Job.Play] gives each [Group] to a [Sink] of your own instead. The tasks come from the environment, from
// a slice, or from a [Feed].
//
// Invariants:
//
//  1. A job gives the same rows as the job file with the same parts. A zero field has the default of a job file.
//  2. The samples of a rollout depend only on the seed, the key of its task and its branch. Concurrency and retries do
//     not change them.
//  3. A group is written completely or not at all.
//  4. A rollout whose environment or server has failed is played again, with the replies that it has. After the last
//     try it counts as failed, and has no reward.
//  5. If your reward or environment gives no score, the job stops with a [*BrokenError], unless it has OnError.
//  6. All rows of a folder come from the parts of one call of Run, also after [Job].Resume.
//
// The package reads no task files and runs no Python. Mixtures, teachers, judges and the other keys of a job file need
// [focus/cmd.Job], which takes the same parts. So does a [focus/search.Func] that asks, scores or has a memory.
//
// A job stops if its parser or chat template misreads replies, if the model does not get the tools of a task, or if a
// reward skips one draw of a task and scores another. Only [focus/cmd.Job] and job files check the columns of task files,
// and warn of truncated replies, failed folds and the shapes of trees.
package batch
