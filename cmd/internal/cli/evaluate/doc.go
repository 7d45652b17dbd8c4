// Package evaluate computes how well a model solves tasks, from the rewards of its rollouts.
//
// Invariants:
//
//  1. A rollout without a reward is not counted. It is never a failure of the model.
//  2. Tasks with the same problem count as one when the standard error is computed, however many
//     rollouts they have. 500 tasks that repeat 21 problems say as much as 21 problems.
//  3. Two results are compared by the problems that both have, judged by the content of their tasks.
//  4. No reward decides which answer of a task is taken, not even in a tie.
//  5. Each figure is a mean over all tasks, so a repeated problem weighs the same in all of them.
//
// Example:
//
//	r := evaluate.Report{Above: 0.5, Results: []evaluate.Result{base, evaluate.New("round 3", tasks)}}
//	r.Compare()
//	err := r.WriteText(os.Stdout)
//
// The package plays nothing; `focus eval` does, with package job.
package evaluate
