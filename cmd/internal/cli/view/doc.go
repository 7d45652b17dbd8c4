// Package view shows runs in a browser: what the model wrote, which groups have zero variance, the search
// trees, the folds, and two runs side by side.
//
// A [Server] reads the files of a run and never writes into them. It works as follows:
//
//  1. The first page needs no shard. It shows manifest.json, run.json and metrics.jsonl.
//  2. The index of each shard (see [dataset.Run.Index]) is read in the background. Pages work on what
//     is indexed and say how much that is. It is kept in a small form (packed.go). /metrics needs no index.
//     Only a run that a page has opened keeps its index. Of the others, the list keeps a few figures (listrow.go).
//  3. A page about one rollout or one tree reads only its record batches.
//     Turns and notes are written in parts (parts.go), and only those of one part are decoded.
//  4. The address has the whole state of a page. All links are relative, so any proxy prefix works.
//  5. Text of models, tools and tasks is hostile. It is escaped, control characters are made visible, and
//     no link or picture is made from it. The only markup that is written without a template is that of
//     tokens, in tokens.go.
//  6. A missing number is shown as "none", never as 0, and is left out of means.
//  7. Without JavaScript, everything works except live updates, keys, the marks on found text and the numbers of a token.
//  8. The page of a run, the list of runs and a comparison with a part of a run follow their jobs (live.go,
//     assets/live.js). They get the final state before the server ends, say so while it cannot be reached, and go on
//     when it is back. What a reader sees never scrolls. If the table of a run has rows, it gets more only after a
//     click, or when the server ends. unfinished.go says what a run still lacks.
//
// The pages and their files:
//
//	runpage.go      /R/               numbers, warnings, curves, and a table of tasks, rollouts or mistakes
//	rolloutpage.go  /R/rollout/ID     the conversation beside that of the nearest success
//	notespage.go    …?show=notes      only its notes, from notes.go, which focus inspect uses too
//	treepage.go     /R/tree/ID        the search tree, drawn from edges.go by treelayout.go
//	pictures.go     /R/picture/HASH   a picture that the model saw, from the folder of the run
//	comparepage.go  /compare/R1/R2    two runs or evaluations, paired by task in taskpairs.go
//	otherrun.go     …?with=ID&in=R2   a rollout beside one of another run or evaluation
//
// mistakes.go counts the mistakes of a run as focus inspect does.
// code.go shows tool calls and fenced blocks as code, changes.go the diffs of files, prompts.go what a task is
// called, and heldout.go the evaluations of a training run. values.go says which values a tree has measured, and
// valuesteps.go colours a rollout by them. names.go turns stored ids and reasons into the words of a job, or into
// plain ones. taskcolumns.go has the columns of a rollout's task, and remarks.go what its rewards have said.
//
// R is the beginning of the id of the run. R~N is the evaluation in line N of its evaluations.jsonl, and has the same
// pages with only its rollouts (evaluationruns.go). list.go has the list of runs.
//
// # Trainings
//
// catalog.go finds the runs in the folders that the user has named, and folder.go reads the small files of one. A run
// that has ended costs a few calls of stat for each refresh. The runs train-N of a training are shown as one run:
//
//  1. lineage.go finds the run that each one continues: by the id in its origin.json, or else by the batch that its
//     loaded state names, or else by the number of its first step. A run that begins with step 1 begins a training.
//  2. course.go joins their steps and evaluations, without those that a rollback has undone. It does the same for a
//     job that loads states within one run. restarts.go has the table and the marks of the restarts.
//  3. Undone groups stay in the index, but are hidden from all tables and figures (hidden.go). They keep their pages,
//     and the query is:rolled-back lists them.
//  4. Two runs can have the same ids. So in train-3, unless it is the first run, each id of a tree, a rollout or an
//     evaluation ends with the tag -3. Rows are read only through rows.go, which adds the tag.
//
// # Search
//
// The index answers the terms of a query. Text and is:lost need the rows, so finder.go builds the steps of each
// selected rollout with the code of its page, and pagetexts.go lists their texts. It reads a block of rollouts when a
// table or a link first needs one of them, and holds one record batch and one tree at a time. answers.go keeps the
// results of the last searches. nothing.go says why a result is empty. In the browser, find.js marks the phrases.
//
// # What the pages choose to show
//
//   - Curves over time need a run of 10 seconds and 5 points. That of the reward also needs 100 rollouts, and
//     each of its points is the mean of at least 20.
//   - A training has curves for up to 24 metrics, and for the six sets of tasks that were evaluated most often.
//     One line of charts stands above its table, so that the table begins on the first screen. A click opens the others.
//   - Any other run has its metrics, timings and throughput below its table.
//   - A task is shown by the last user message before the first turn, without a beginning of 40 bytes or more that
//     all prompts of its source share. A cell keeps the first and the last 200 bytes of its text.
//   - A comparison pairs tasks that have the same source and id, and equal content by the rule of package taskcontent.
//     It counts those that have the same id and another content.
//   - A reward has three decimals, or three significant digits if these need more.
//   - A comparison opens a task with the rollout of each side whose reward is nearest to the mean of that side.
//   - A reply is shown as code if it has a fenced block or a code argument. No other Markdown is interpreted.
//   - The rows of untrained folds stand first in their rollout, but each is shown where it was asked.
//   - A node with a single continuation has no value, so the turns around it share one change. No change is
//     shown between an estimate and a mean of rewards, because their scales can differ.
//   - A box of a tree shows the beginning of its replies, of its first notes, and of the replies after them. If its
//     turns have different advantages, it shows their range, as focus inspect --tree does.
//   - Each tenth of a tree's range of rewards, which includes 0, is one shade, up to five.
package view
