package notice

// The codes of the job file, the tasks and the rows that a trainer gets.
var (
	AmbiguousPath = define("ambiguous-path",
		"A path of the job file exists both in the working directory and beside the job file.",
		"Write one of the two paths that the message names.").stops()
	TextCut = define("text-cut",
		"YAML takes the end of a sentence for a comment, because it has a `#`.",
		"Put the sentence in quotes. Put two spaces before a real comment.").stops()
	NumberChanged = define("number-changed",
		"YAML reads a value without quotes as a number with other digits, such as `01234` as 668.",
		"Put a text in quotes. Write a number as JSON does.").stops()
	KeyUnused = define("key-unused",
		"A key has no effect in this job.",
		"Remove the key, or change what the warning names.")
	SecretMasked = define("secret-masked",
		"The job has what looks like a password or a key, and the run has a mask in its place.",
		"Pass secrets in variables of the environment, or give them again with `--set` where the run is used.")
	Irreproducible = define("irreproducible",
		"A budget of wall time makes the search trees depend on the speed of the machine.",
		"Use a budget of tokens or rollouts.")
	TaskGuess = define("task-guess",
		"focus has guessed how to read the task file.",
		"Look at the rows with `focus tasks`, and confirm or correct the guess with the key that the warning names.")
	TaskMisread = define("task-misread",
		"A row would give a wrong task. For example, its prompt lacks its passage, tells the answer, or has a chat template already.",
		"Write the line that the message names, and look at the rows with `focus tasks`.").stops()
	ToolsUnread = define("tools-unread",
		"A row has tools that the environment does not give the model, and neither `reset` nor a reward takes their column.",
		"Change the environment as the message says, or remove the column.").stops()
	TaskForm = define("task-form",
		"A terminal task has a key that is ignored, or needs what the job does not allow.",
		"Change the task or the job as the warning says.")
	TaskSkipped = define("task-skipped",
		"A row of the dataset cannot be read or its task cannot be solved, so it is left out.",
		"`focus tasks --check` names all such rows. Fix or remove them.")
	TaskUnchecked = define("task-unchecked",
		"Nothing shows that some tasks can be solved.",
		"Give them a reference solution, and run `focus tasks --check` where a sandbox works.")
	MixShares = define("mix-shares",
		"The sources of a mixture cannot keep their shares, or some tasks are never run.",
		"Change the weights, or give the sources more tasks. To run more tasks, set `tasks.count` of the job, or `tasks.epochs` of the smaller sources.")
	StartAtRoot = define("start-at-root",
		"A task has no solved conversation, or the environment does not reproduce it. So its rollouts start at the beginning of the task.",
		"Check the column of `tasks.start`. `tasks.start.ignore` lets times and the like differ.")
	RolloutFailed = define("rollout-failed",
		"A rollout failed for a cause that is not the model's, so it has no reward.",
		"Fix the first error that the warning shows; see `focus help operation`.")
	ReplyCut = define("reply-cut",
		"A limit truncated a reply in more than a tenth of the rollouts.",
		"Raise the limit that the warning names. Without `agent.max_tokens`, a reply may use all the room in its context. `credit.overlong` says how these rollouts are trained.")
	LimitReached = define("limit-reached",
		"A limit ended more than a tenth of the rollouts or of the sub-agents, or nested questions reached their limit. Truncated replies, folds and time limits have their own warnings. If you have set `agent.max_steps` yourself, that limit of turns may end up to half of the rollouts without this warning. It may even end all of them in two cases: the limit is 1, or most rollouts that reach it get a reward above 0 while no fold has used a turn.",
		"Change what the warning names. With `context.no_step`, a fold does not count as a turn. A lower `env.limits.result_bytes` also keeps a context from filling. If the rollouts are meant to end there, ignore this warning.")
	FoldBad = define("fold-bad",
		"In more than a tenth of the folds, the notes are empty, are a tool call, only repeat the request, are a refusal or were rejected. Or such notes ended more than a tenth of the rollouts.",
		"Read the notes of a rollout, which `focus inspect` and `focus doctor JOB` print, and change `context` as the warning says. Unless `agent.max_fold_failures` ends it, a rollout goes on unfolded after unusable notes while its context has room.")
	TaskLost = define("task-lost",
		"A context manager has returned a conversation that has no phrase of the task's user messages.",
		"Begin the new messages with `c.seed`, or `Compaction.Seed` in Go. If the model should go on without the task, write `warnings: {task-lost: ignore}`.").stops()
	FoldCut = define("fold-cut",
		"A limit ended more than a tenth of the rollouts at a fold. Either the limit truncated the notes, or the messages that stay after the fold fill the model's context.",
		"Change the setting that the warning names. Notes are truncated by `max_reply_tokens` in `context`, by `max_tokens` of `c.ask`, or by `agent.max_rollout_tokens`. A shorter request for notes, or a model with a larger window, can help too. `credit.overlong` says how these rollouts are trained.")
	RowsRepeat = define("rows-repeat",
		"The history is rewritten so often that at least two thirds of all tokens repeat the previous training sequence. In an average rollout, these are over 4,096 tokens. A trainer without packing computes them all.",
		"Use packing in the trainer. If the chat template rewrites the history, `policy.history: keep` avoids the new sequences, but the model then sees its old reasoning. See `focus help reference/trainers`.")
	DropsFavourShort = define("drops-favour-short",
		"An asynchronous trainer drops stale groups, and these are clearly longer than the groups that it trains.",
		"Let the trainer wait for stale groups, or allow more staleness.")
	AnswerMisread = define("answer-misread",
		"The parser does not return the plain answer from a reply that the model's chat template has written, so a right answer may get 0.",
		"Set `parser` or `policy.response_template` as the error says. If your model does not write these markers, write `warnings: {answer-misread: ignore}`.").stops()
	TemplateFails = define("template-fails",
		"A short conversation of `focus doctor` fails with the job's chat template, parser and `policy.tools`.",
		"Run `focus doctor MODEL`, which tries other settings. If none works, use another chat template.").stops()
	CallsUnread = define("calls-unread",
		"The parser cannot read many of the model's tool calls.",
		"If the calls are malformed, show one in the prompt, or use `parser.accept`. If another parser reads them, remove `parser` from the job, or set the one that `focus doctor MODEL` names.")
	NoAdvantage = define("no-advantage",
		"All advantages of this job are 0, so a trainer learns nothing.",
		"Sample at temperature 1 without `top_k`, and set `search.size` to 2 or more. To train on one rollout for each task, set `credit.singleton: raw`, which takes the reward as the advantage. If your trainer has a critic, write `credit: critic`.")
	SamplingTruncated = define("sampling-truncated",
		"`top_p`, `top_k` or `min_p` leave out tokens, which biases a trainer's importance ratios.",
		"Remove them, or set `arrays: [sampling_mask]`.")
	NotTrainable = define("not-trainable",
		"The policy gives no exact token ids or no logprobs, so its rollouts cannot be trained on.",
		"To train, use `policy: {kind: server}`. A policy in Go must set `Exact` and `Logprobs` in each `Completion`.")
	FinishMissing = define("finish-missing",
		"A policy in Go has not said why a reply ended, so the tool calls of that reply cannot run.",
		"Set `Finish` in each `Completion`. `policytest.Run` checks all its fields.").stops()
	MistakeUnknown = define("mistake-unknown",
		"Nobody has named the turn of the mistake in a failed rollout.",
		"Let the environment or the reward name the turn, or add `judge: {url: …}` to the section `search` or `credit` that needs the turn; see `focus help reference/trees`.")
	TreeUnbranched = define("tree-unbranched",
		"No rollout of a tree search had a place to branch, so the search has generated only independent rollouts.",
		"Add `segments` to `context`, so that a tree can branch inside a reply.")
	GradientBiased = define("gradient-biased",
		"The search, the advantage estimator or a setting can reverse the sign of a gradient, so that a training makes a better move rarer.",
		"Take the unbiased way that the warning names. If a budget ends searches, you can also make the search smaller, and limit each rollout with the keys of `agent`. If a search in Python forks by rewards, `apart=True` keeps the signs. `credit: pairs` is unbiased like `credit: td`. Against failures, a higher `run.retries` helps. If you reproduce a paper, or do not train on this run, ignore this warning.")
	PenaltyMagnified = define("penalty-magnified",
		"In many groups, the rewards differ far less than in others, as if only by a length penalty. `grpo` makes a full advantage of each difference, so a training can make a better move rarer.",
		"Use `credit: rloo`. Its advantages are smaller, so a KL term weighs more. If you reproduce a paper, or do not train on this run, ignore this warning.")
	TreeWasteful = define("tree-wasteful",
		"The weights of the rollouts are so uneven that the trees are worth less than a third as many rollouts of equal weight. Or more than a quarter of the sampled tokens are never compared with those of another branch.",
		"Begin with several rollouts, fork each of them once, and finish them within `search.budget`. If you mean to train only the turns after a fork, ignore this warning.")
	TreeSize = define("tree-size",
		"No tree had as many trained rollouts as its search has planned. All weights are then too large or too small by one factor.",
		"Declare `planned_rollouts` beside a search in Python, or set `PlannedRollouts` of a strategy in Go. Make a built-in search smaller.")
	SearchCut = define("search-cut",
		"The default budget has ended your own search before it returned.",
		"Set `search.budget`, or `Func.Budget` in Go.").stops()
	BranchDropped = define("branch-dropped",
		"A branch of an agent program did not reproduce its parent, so it is dropped.",
		"Make the program send the same requests after the same replies.")
	PictureUnseen = define("picture-unseen",
		"The model does not see an image that a task or a tool has given.",
		"Use a model that takes images, and send them in a form that `focus help images` lists. To use only text, write the line that the error gives.").stops()
	PictureUnopened = define("picture-unopened",
		"The model of an agent program has not opened the image of its task, or has opened one that it cannot see.",
		"Use a model that takes images, and give it a tool that shows them.")
	PictureSize = define("picture-size",
		"An image fills the model's context length.",
		"Make the image smaller, or let the server scale it down.")
	PictureToken = define("picture-token",
		"In more than a tenth of the rollouts, the model sampled a token that only an image may have. Such a rollout is not trained.",
		"Check the weights, and lower the temperature.")
	TeacherFormat = define("teacher-format",
		"The teacher has another chat template or end token than the policy.",
		"Use a teacher of the same family of models.")
	TeacherEnd = define("teacher-end",
		"The teacher ends a reply with another token than the policy, so `credit: distill` can teach the policy not to stop.",
		"Use a teacher with the policy's end token.").stops()
	TeacherWindow = define("teacher-window",
		"Some rollouts do not fit into the teacher's context length, and are not trained.",
		"Give the teacher a larger context length, or lower `policy.max_window` or the limits of the rollouts.")
	TeacherWeights = define("teacher-weights",
		"A server of the teacher may have got other weights during the job.",
		"Give the teacher servers of its own that get no updates, and list each in `urls`.")
	TeacherTemperature = define("teacher-temperature",
		"The policy's logprobs have another temperature than the teacher's.",
		"Set `sampling.temperature` to 1.").stops()
	EvalTasks = define("eval-tasks",
		"An evaluation runs only a part of the tasks, repeats problems, or uses tasks that the model may be trained on.",
		"Evaluate on other tasks with `job.evaluate(tasks)` or `--set tasks=FILE`. Choose their number with `count` or `--count`.")
	EvalBiased = define("eval-biased",
		"The result of an evaluation leaves out rollouts or problems, or a search has chosen them.",
		"Fix the cause that the warning names before you compare results.")
)
