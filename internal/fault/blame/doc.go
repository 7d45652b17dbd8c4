// Package blame decides who caused an error, and so what becomes of it. It is the one rule for
// every kind of environment, reward and server: they mark their errors, and the engine acts.
//
//	verdict         example                               becomes
//	Policy          bad arguments, an endless loop        an observation or a scored end
//	Infrastructure  status 500, a reset connection        another try, then a rollout without reward
//	Refused         status 400, a template that raises    a rollout without reward
//	Neighbour       another rollout ended the process     another try that is not counted
//	                the host ran out of memory            the same, with fewer at once; alone, a stop
//	Outage          a tool cannot reach its service       another try, then left for --resume
//	Gone            nothing listens, status 503           a wait, then a stop; left for --resume
//	Job             a missing package, a rejected key     a stop at the first sign
//
// The Python worker, the readers of tracebacks and texts, and the clients only report [Evidence]. One table, in
// table.go, gives the verdict. It has a column for a server that focus calls, one for a service that the job's code
// calls, and one for an address that the model has chosen. A job adds its own [Outages].
//
// Invariants:
//
//  1. Only the verdict Policy can become a reward.
//  2. An error that nobody marked is of the infrastructure.
//  3. The outermost mark counts.
//  4. The [Crash] of a program is the policy's, unless the type and the stack of its final error prove another cause.
//  5. An address is the job's, unless it is proven that the model has chosen it.
//  6. Where a service and the model can both be the cause, a [Ledger] compares the call with others. Status 401 or 500 is
//     the policy's only if other calls work meanwhile. A call that hangs is the policy's unless unrelated calls hang too.
//
// Example:
//
//	err := blame.Await(ctx, func() error {
//		answer, err := client.Post(ctx, request)
//		if err != nil {
//			return blame.Mark(blame.OfConnection(err), err)
//		}
//		return read(answer)
//	})
package blame
