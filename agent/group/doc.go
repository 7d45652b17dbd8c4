// Package group plays the rollouts of one task, and turns them into the rows that a trainer gets. It connects the
// packages agent, search, credit and dataset:
//
//	player, err := group.New(ctx, group.Config{
//		Agent:  agent.Config{Policy: model, Env: sums},
//		Search: search.DefaultTreeGRPO(),
//	})
//	tree, err := player.Play(ctx, task)
//	rows, err := player.Rows(tree, credit.Estimator{Method: credit.TD{Form: credit.TDLOO}})
//	err = writer.Write(rows)
//
// Use it for a loop of your own. The engine plays the task, with the retries of a job.
// [focus/agent/batch.Job] does the same for a whole run, and adds rewards beside the environment's own.
//
// Invariants:
//
//  1. A [Player] gives the rows of the equal job, with the same ids, or refuses. A job converts its trees with the same
//     [Converter].
//  2. A rollout that has failed, was pruned or has no reward changes no advantage of the others.
//  3. The weight of the root is fixed before anything is sampled; see [RootWeight].
package group
