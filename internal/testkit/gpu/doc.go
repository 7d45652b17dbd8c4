// Package gpu simulates how long vLLM takes for requests whose replies are known.
//
// Invariants:
//
//  1. An engine works in steps. In a step, each running request samples one id or computes a chunk
//     of its prompt. The oldest requests come first, and a step computes at most 8,192 ids.
//  2. The cache has blocks of 16 ids. Requests share the full blocks of a common prefix. A block
//     without a user stays until it is evicted for another: the oldest goes first, and the end of a
//     sequence before its start.
//  3. Requests start in their order, when their whole prompt fits. If the running ones outgrow the
//     cache, the youngest is preempted and waits at the front. A request that runs alone always fits.
//  4. A late timer does not slow the engine. It makes up for the steps, and starts no request
//     before its arrival. The package starts no goroutine.
//  5. With offload, each released block is also kept in CPU memory, by the same rules.
//  6. No order of the same replies on the same engines takes less time than [Batch] reports as the bound.
//
// An [Engine] runs in real time. A [Scheduler] is the same without a clock, for simulations in virtual time.
//
// The bound is the larger of two times. The first is the time of the longest chain of replies, each of which
// has the one before in its prompt, alone on an engine. The second is the least work, divided among the
// engines. In it, each id is computed once, and each step has a full cache or no free slot. A block
// is in the cache for at least as many steps as the longest chain samples after it.
//
// The package does not simulate speculative decoding, several GPUs for one model, or a network.
package gpu
