// Package pausetime measures time without the pauses of a policy. An asynchronous trainer pauses a job for minutes at each
// step, and that wait says nothing about a request or a rollout.
//
// The policy counts its pauses on a [Clock]. Each limit that covers a request to the policy gets the clock's total:
//
//	limited, timer, cancel := pausetime.WithTimeout(ctx, clock.Total, time.Minute)
//	defer cancel()
//
// Invariants:
//
//  1. A pause counts from the moment at which it holds back new requests.
//  2. The time limit of a request that is still being served goes on in a pause. Otherwise a request that hangs would
//     keep the pause from ever being complete.
//  3. Without a total, all times are those of package time.
//
// The limits of tools, tests and rewards do not use this package, because a pause does not hold them up.
package pausetime
