// Package timelimit limits the time of calls that may wait in a queue that focus cannot see: a lock
// in a tool, or the workers of a server. Time in that queue is not the policy's fault.
//
// Invariants:
//
//  1. The clock of a call starts again whenever a call that was ahead of it answers.
//  2. A call that reaches its limit is late by itself if it ran alone, if later calls of the same
//     tool answered quickly, or if the same call was late when it ran alone before.
//  3. Any other call that reaches its limit has no result: [ErrCrowded]. Next time it runs alone.
//  4. If it is then in time, half as many calls run at once. Quick calls raise the number again.
//  5. Outside a job nobody would try again, so the limit is a plain one.
//  6. Only the first rule holds for a limit that nobody has chosen, such as [Safety].
//
// Example:
//
//	_, err := gate.Run(ctx, timelimit.Call{Tool: "search", Input: arguments, Limit: limit}, func(ctx context.Context) {
//		result, failed = search(ctx, arguments)
//	})
package timelimit
