// Package throttle runs work again, with fewer at once, when the host has run out of memory, disk or processes.
//
// All work of a job shares one host. It comes in lanes, such as the rollouts of one source, or the replies that one
// reward tests. A try is lost if its error is a [blame.Shortage].
//
//  1. A lost try halves the number that its lane runs at once. Tries that end well raise it slowly.
//  2. Lost work goes before new work, and is never dropped. So long work is not lost more often than short work.
//  3. Work that is lost as the only one of its lane, or again and again, runs alone: no lane with sandboxes runs
//     anything beside it. If it is lost there several times, all such work ends with an error of the verdict Job.
//  4. Work within other work takes no place, and passes its shortage up.
//  5. Work that a neighbour has cost a try in another way, as by killing a shared worker, has a second limit in its lane.
//     Further such losses halve that one, and new work is not held back. The caller decides whether to try again.
//
// Example:
//
//	ctx = throttle.With(ctx, warnings)
//	lane := &throttle.Lane{Sandboxed: true}
//	err := lane.Do(ctx, func(ctx context.Context) error { return test(ctx, reply) })
package throttle
