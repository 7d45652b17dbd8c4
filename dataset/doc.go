// Package dataset writes and reads the results of a run: Arrow files with one row for each training sequence, which
// any trainer can read.
//
// To read a run, rollout by rollout or row by row:
//
//	run, err := dataset.Read(dir)
//	for e, err := range run.Episodes() {
//		fmt.Println(e.Answer, len(e.Turns), e.StopReason)
//	}
//	for row, err := range run.Samples() {
//		train(row.TokenIDs, row.LossMask, row.Advantages)
//	}
//
// [focus/agent/batch.Job] writes a whole run. To write one yourself, get the rows of each task from [focus/agent/group]:
//
//	w, err := dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: "mine"}})
//	rows, err := player.Rows(searched, estimator)
//	err = w.Write(rows) // a *RefusedError names the rollout, the row and the turn
//	err = w.Close()
//	report, err := dataset.Verify(dir)
//
// [Build] makes the rows of a [Tree] that you have filled yourself. Package taskfile reads the tasks.
//
// # The files
//
// The directory of a run has a manifest.json and the folder shards/ with two
// kinds of files. samples has one row for each region of a rollout, which is
// one training sequence. nodes has one row for each checkpoint of a search
// tree. schema.go describes the columns, and [Info] the column info. null means
// that a value was not computed. It does not mean 0.
// encode.go and decode.go find each column by its name. format.go says when a
// change needs a new format.
//
// Invariants of the rows. [Writer.Write] checks them before it writes, and
// [Verify] after it reads:
//
//  1. Exact: the tokens before each sampled token are those that the model saw
//     when it sampled it. Every turn has a hash of these tokens as proof. The
//     rows of a rollout have the same tokens as the edges of its branch.
//  2. Train once: each sampled token has loss in at most one row of the run.
//     If rollouts share a turn, the first valid row with this turn owns it.
//     Rollouts are in depth-first order, and a tree is written only once.
//  3. loss_mask is 1 only where sampled_mask is 1. No token before prompt_len
//     is sampled. logprobs and anchor_logprobs are finite, at most 0, and 0
//     where nothing was sampled.
//  4. A row is not valid if its rollout failed, was cancelled or only
//     estimates a value, if the ids of a turn are not exact, or if a turn has
//     no logprobs. Such a row has no loss, and its info has the reason.
//  5. The reward of a failed or cancelled rollout is null, never 0. Its rows
//     are kept but not valid. Its last node has the status "failed:" with the
//     cause, even if the rollout has no row because it failed before its first
//     turn.
//  6. Spans cover a row without gaps. Each belongs to one turn, one node and
//     one policy version.
//  7. All rows of a group are in shards with the same number. The rows of a
//     tree stand together, and both files have the trees in the same order.
//     Each row has the number of rollouts of its tree that are trained.
//  8. The same rows in the same order give the same bytes. Only the columns
//     for server and times in nodes depend on the clock or the host.
//
// The ids of a picture are whole, and none is sampled. "The same tokens" above means the same pictures too.
// The folder pictures/ has the file of a picture before a row names it. So has columns/ for a large value
// that is stored once; see [LargeColumns].
//
// A named array has one row for each token, about the token at that position. It has zeros or an
// empty set where nothing was sampled. An array of the prompt, such as the routed experts, has a
// true row for every token but the last. A set of a sampling mask has its token.
//
// Invariants of the files, also after a crash:
//
//  9. All files in the manifest are complete and on disk. A shard is written
//     under a temporary name, synced and renamed, and its directory is synced,
//     before the manifest lists it. The manifest is replaced in the same way.
//     [Create] and [Resume] delete the shards that were never listed. A picture
//     or large value is deleted only when no listed shard names it.
//  10. A reader checks the size and SHA-256 of a file before it reads it, and
//     the number of rows afterwards. This is necessary because Arrow streams
//     have no checksum, and a stream that was cut off can look complete.
//  11. After any error except a [RefusedError], the writer writes nothing
//     more.
//
// The input is a [Tree] with each node once. The turns of an edge, the rollouts
// and their rows are computed from it.
//
// Package credit computes the advantages, and package search decides where a
// tree branches.
package dataset
