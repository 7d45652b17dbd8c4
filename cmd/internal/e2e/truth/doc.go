// Package truth is the test of whole trainings. It runs the program as a trainer does, and knows the
// right rows by other means than focus:
//
//  1. Its servers record, for each token that they sample, which weights they really had. A row must
//     name these weights, as the trainer called them since its last rollback, within the staleness.
//  2. Its environment keeps its history in memory and in a file, answers with random numbers,
//     and rewards with a hash of that history. A row must have the hash of the history that its tokens show.
//     The seeds 20, 36, 52 and all above 10000 play in `env: terminal`, where the history is a file of the sandbox.
//  3. The trainer's checkpoint lists the tasks that it has trained on. In the end it must list each once.
//  4. Each seventh seed rewinds, to a turn that the name of the task gives. A branch must train only the turns from there on.
//  5. With the seeds 3, 8, 13 and so on, tasks bring a solved conversation. A row must begin with its first turns
//     exactly if the game has no luck, and a state must have the starts of the tasks that were trained on.
//  6. With the seeds 5, 16, 27 and so on, rewinds repeat, and tasks start from their own successes in later epochs. A late
//     row must begin with a success that the trainer has seen and not rolled back, and a state must have only such.
//  7. From seed 20001 on, the host has memory, disk, inodes or processes for only a few sandboxes, and each rollout
//     takes its share for a moment. No row may show a trace of that. These seeds need root.
//
// A seed chooses the job, and a script of kills, restarts, missed updates and rollbacks. It does not
// choose the timing, so a failure may need several tries:
//
//	FOCUS_SEEDS=17 go test -count 10 -v ./cmd/internal/e2e/truth
//
// FOCUS_SEEDS may also be a range, such as 1-200, or the word covering: few seeds that together have each
// kind of job. FOCUS_UNDER_TEST names another program than this source, such as a release.
package truth
