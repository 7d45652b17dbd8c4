// Command matrix measures the pool beside a plain loop, in virtual time. It crosses jobs with servers:
//
//	go run ./policy/internal/matrix                         # all cells
//	go run ./policy/internal/matrix -open                   # all cells, without agent.max_tokens
//	go run ./policy/internal/matrix 'job=real gpus=8'       # any other; -help lists the words
//
// It fails if focus takes over 5 % longer in a cell than the loop with its best limit. main.go lists two known misses.
//
// Invariants:
//
//  1. The pool, the default of the concurrency and the GPU of the fake server are the real code. The rest of focus
//     is left out: client.go calls the pool as package server does.
//  2. A play repeats exactly. It has one thread of events, and a seed draws all lengths before they are played.
//  3. focus and the loop play the same rollouts. The loop starts them in their order, up to a fixed number at
//     once, and keeps each at one server or rank. Both name ranks, so a rank counts as a server.
//  4. A figure is the mean of three seeds. It is the time over the least work of the GPUs, in which each token
//     is computed once, and each step has a full cache.
//
// The search for the loop's best limit takes about 20 plays, so loop.tsv stores its results: the setting, the
// limit, the figure with it and the figure without a limit. After a change of the jobs or of the GPU, write it again:
//
//	go run ./policy/internal/matrix -search >new.tsv && mv new.tsv policy/internal/matrix/loop.tsv
//
// Any change of the pool moves each figure by up to 3 %, because other rollouts are then the last of a job.
// Judge a change by many cells, and by other seeds with -seed.
package main
