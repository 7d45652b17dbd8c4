// Package engine plays tasks: it grows the search tree of each, gets its rewards, computes its
// advantages and makes its rows. Tasks come from a [Feed] and groups go to a [Sink]. The engine knows
// no file, flag or folder. It counts nothing for a summary: it reports events to [Config].Observer.
//
// Invariants:
//
//  1. The sink gets a group completely or not at all. The feed hears once of each task that it gave.
//  2. The samples of a rollout depend only on the seed of the run, the key of its task and its
//     branch. Concurrency, other rollouts and retries do not change them.
//  3. After an infrastructure failure, only the rollout that failed is tried again, with
//     the replies that it has. After the last retry it counts as failed and has no reward.
//     Package blame says which failures are waited for, and which hand the whole task back. After a shortage
//     of the host, package throttle says how many rollouts play at once.
//  4. Every session and workspace is closed once, also after an error. A checkpoint is
//     closed when no rollout will continue from it.
//  5. One goroutine owns the searches and one owns the sink. Run returns after all its
//     goroutines have ended, except those of user code that ignores a cancellation.
//  6. After a stop, no new task starts. Groups that have begun get a limited time to finish;
//     then they are cancelled and not written. The end of ctx cancels them at once. Code that
//     ignores this is left alone after a few seconds, so it cannot hold up the sink.
//  7. The rewards of a source get all rollouts of a task in one call, after the last one has
//     ended. If the search strategy reads rewards, they get each rollout when it ends.
//  8. If a task has a solved conversation, the root of its tree is the start after the given turns. The
//     conversation is played once for the group. If it is not reproduced, the whole group starts without it.
//  9. The teacher of a source scores the rows of a group after its rewards. If it cannot, the
//     group is not written and the run gives up.
//  10. If a rollout gives its agents their own scores, the estimator runs once for each agent of the group, over
//     the rollouts in which that agent has a trained turn.
//  11. A search that waits, for a judge or for a user's code, does so on another goroutine. If that code fails, one
//     failed rollout takes the place of its tree.
//  12. Each credit and value model runs beside the goroutine of the searches. If the credit fails, no
//     row of its group is valid. If the value model does, its rollout fails.
//  13. Where branches replay, the first continuation of an expansion's last checkpoint takes over its session
//     (idle.go). An idle session gives way to a rollout that needs its place (sessions.go, crowding.go). A try
//     that may have failed because of one is repeated, and no row or budget shows that.
//  14. A try or a call of a reward during which the process stood still does not count, and is repeated in the same
//     way (standstill.go). The log keeps no answer that the world gave after the standstill.
//  15. The [Memory] of a group is the same in each of its tries. Its first row has what it leaves for later groups. If
//     its search or its estimator fails, it leaves nothing.
//  16. If the user's reward or environment gives no score, and the job does not say what the rollout then gets, the run
//     stops and the group is not written (broken.go, none.go).
//
// # Who waits or retries
//
// A request for a reply passes five layers, from the outside in:
//
//  1. After a failure of the environment, retrier.run plays the rollout again, run.retries times.
//     A failure that a neighbour caused uses no retry. The same function repeats searches, rewards and credits.
//  2. After a shortage or a neighbour's failure, throttle.Work.Try waits for a place, so that fewer run at once.
//  3. If a server or site of the environment is gone, blame.Await plays the rollout again until run.outage_wait is over.
//  4. If the model's servers are gone, blame.Await in policy/server/retry.go sends only that request again, just as long.
//  5. After one failed request, call.retry in that file tries another replica and backs off, policy.retries times.
//
// Once a wait is over, no outer layer waits again. A new client needs no loop of its own: it marks its error, and
// calls blame.Await if one request can be repeated alone.
package engine
