// Package training is a job that keeps running for a trainer, which asks it for batches and gives it new
// weights. It is the feed of the engine, and gets each group after the run has taken it.
//
// Invariants:
//
//  1. A batch has whole groups, and no group is in two batches.
//  2. The staleness of a group is the number of weight updates since it began. No delivered group is
//     staler than the limit.
//  3. Only as many groups begin as the trainer will take in time, and a batch waits for those that would
//     be too old later. So long rollouts are delivered as often as short ones. If the trainer takes fewer
//     than before, groups are dropped, counted and played again.
//  4. A [State] says which tasks were delivered, and the run has stored their groups. After [Session.Restore], all
//     others come, with new samples, and nothing is played until it is known which weights the policy has.
//  5. A call returns when its context ends, or when the job ends or cannot serve it.
//  6. The sources of a mixture take turns in the places of the batches, by their weights. Groups begin for
//     these places, so a dropped group is replaced by one of its source, and a slow source is waited for. If
//     a source has no task left, a mixture with weights ends. In one without, the others take its places.
//  7. The seeds of the trainer's own rows do not depend on the order in which the rows of different sources arrive.
//  8. Pauses and updates do not wait for [Session.PlayAcrossUpdates], and the trainer
//     decides which of their groups are too stale. A failed move or a rollback ends them. Their seeds depend only on
//     the task and on how often it has come.
//  9. An update waits out an outage of the servers. A server that has restarted gets the weights of the last
//     [Session.UpdateWeights] again, if their folder is unchanged. That is no update, and no call waits for it.
//  10. All groups of a batch see the same shared numbers: those after the earlier batches, and after the groups that were
//     dropped for them. A call for one source of a mixture sees those for other sources only after an update.
//
// Example:
//
//	s := training.New(training.Config{MaxStaleness: 1})
//	plan.Mode = job.Trainer{Driver: s}
//	go func() { _, err := plan.Run(ctx, options); s.End(err) }()
//	batch, err := s.Batch(ctx, 64)
//	err = s.UpdateWeights(ctx, "weights/1", "1")
//
// The package knows no HTTP.
package training
