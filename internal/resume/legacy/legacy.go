// Package legacy names each behaviour that only a run of an earlier release has. A resumed run keeps the behaviours
// that it began with, so that all of its rows follow one rule.
package legacy

// Behaviors has one field for each of them. The zero value is a run of today. A worker gets them as JSON.
type Behaviors struct {
	// Runs from before games had their own rules.

	// GamesGetFinalTurn gives a game a turn for a final answer.
	GamesGetFinalTurn bool `json:"games_get_final_turn,omitempty"`
	// CloseIsTool makes a tool of `close`, and gives no tools to a Python class with `step`.
	CloseIsTool bool `json:"close_is_tool,omitempty"`

	// Runs from before get_reward counted everywhere.

	// StepRewardsOnly does not call get_reward in a Python class that has `step` and no tools.
	StepRewardsOnly bool `json:"step_rewards_only,omitempty"`
	// LoneReplyIsText gives a reward the only reply of a rollout as one text, although the environment could have
	// answered.
	LoneReplyIsText bool `json:"lone_reply_is_text,omitempty"`

	// Runs from before rows shaped their prompts.

	// PlainTaskPrompts reads the tags in a row's prompt as text, and ignores its column chat_template_kwargs.
	PlainTaskPrompts bool `json:"plain_task_prompts,omitempty"`

	// Runs of release 0.5.0 or before.

	// RepeatedCallIDs begins the ids of tool calls at call_0 in each reply.
	RepeatedCallIDs bool `json:"repeated_call_ids,omitempty"`
	// UnlimitedObjects puts no time limit on the calls of the caller's objects.
	UnlimitedObjects bool `json:"unlimited_objects,omitempty"`
	// UncheckedContextSize lets a manager in Python return a conversation of any size.
	UncheckedContextSize bool `json:"unchecked_context_size,omitempty"`
	// NoSessionScope does not keep the context variables and the task of a Python session between its calls.
	NoSessionScope bool `json:"no_session_scope,omitempty"`
	// RowsAsJSON gives Python the values of a row as JSON has them, and not as the caller passed them.
	RowsAsJSON bool `json:"rows_as_json,omitempty"`
	// OtherLoopIsToolError shows the model an error that the use of another event loop has caused.
	OtherLoopIsToolError bool `json:"other_loop_is_tool_error,omitempty"`
	// UndeclaredGames does not take a `step` for the `step` of a game because of its hints, its parameter `reply` or a
	// base of GEM.
	UndeclaredGames bool `json:"undeclared_games,omitempty"`
	// NoAsyncClose calls neither `aclose` nor `__aexit__` at the end of a session.
	NoAsyncClose bool `json:"no_async_close,omitempty"`
	// ExitFailsTool fails the rollout if a tool calls sys.exit.
	ExitFailsTool bool `json:"exit_fails_tool,omitempty"`
	// ColumnsReplaceBound lets a column replace a keyword of `reset` that functools.partial has bound.
	ColumnsReplaceBound bool `json:"columns_replace_bound,omitempty"`
	// UntypedToolArguments passes the arguments of a tool as JSON has them, whatever their hints say.
	UntypedToolArguments bool `json:"untyped_tool_arguments,omitempty"`
	// WrappedMethodsAreNoTools makes no tool of a method under a decorator that returns no function.
	WrappedMethodsAreNoTools bool `json:"wrapped_methods_are_no_tools,omitempty"`

	// Such runs, but not those that only reuse their replies.

	// RewardsIgnoreHints chooses between text and messages for a reward function without reading its hints.
	RewardsIgnoreHints bool `json:"rewards_ignore_hints,omitempty"`
	// RewardColumnsReplaceBound lets a column replace a bound keyword of a reward function.
	RewardColumnsReplaceBound bool `json:"reward_columns_replace_bound,omitempty"`
	// RewardKeysUnread does not search the code of a reward function for the keys that it reads.
	RewardKeysUnread bool `json:"reward_keys_unread,omitempty"`

	// Runs from before segments and folds shared one loop.

	// SegmentsUseMoves lets each segment use a step of a game.
	SegmentsUseMoves bool `json:"segments_use_moves,omitempty"`
	// AppendedIsNoReply keeps what a manager appends to an open reply from the environment and the rewards.
	AppendedIsNoReply bool `json:"appended_is_no_reply,omitempty"`
	// NoReserveForReply lets notes use all tokens of the rollout.
	NoReserveForReply bool `json:"no_reserve_for_reply,omitempty"`
	// QuestionsRepeat asks a manager again after a question that has changed nothing.
	QuestionsRepeat bool `json:"questions_repeat,omitempty"`
	// QuestionsEndRows ends the row of the task at each side question.
	QuestionsEndRows bool `json:"questions_end_rows,omitempty"`
	// AlwaysFinalTurn samples a final turn although nothing reads it.
	AlwaysFinalTurn bool `json:"always_final_turn,omitempty"`
	// UnscoredKeepLoss leaves the loss mask on the own turns of a branch without a reward.
	UnscoredKeepLoss bool `json:"unscored_keep_loss,omitempty"`
	// SearchSeesNoNotes hides notes from a search, which then does not fork at them.
	SearchSeesNoNotes bool `json:"search_sees_no_notes,omitempty"`
	// NoReturnedAnswer says that the run does not record which node a search has returned.
	NoReturnedAnswer bool `json:"no_returned_answer,omitempty"`

	// Runs from before fused multiply-add.

	// UnfusedArithmetic keeps the embedded engine from using it.
	UnfusedArithmetic bool `json:"unfused_arithmetic,omitempty"`

	// Runs of release 0.6.0 or before.

	// FoldTakesLastTurn lets a fold use the last turn in which the environment can score.
	FoldTakesLastTurn bool `json:"fold_takes_last_turn,omitempty"`
	// ObserversShapeRollouts lets a reward of weight 0 ask for a final answer or for longer replies.
	ObserversShapeRollouts bool `json:"observers_shape_rollouts,omitempty"`
	// PromptRequired skips a row without a prompt.
	PromptRequired bool `json:"prompt_required,omitempty"`
	// FewerTasksAllowed accepts an environment that has fewer tasks than the job asks for.
	FewerTasksAllowed bool `json:"fewer_tasks_allowed,omitempty"`
	// JoinedOpening always joins the first observation to the prompt's last message.
	JoinedOpening bool `json:"joined_opening,omitempty"`
	// EnvReadsAnswerOnly gives the environments of SkyRL and GEM a reply without its reasoning.
	EnvReadsAnswerOnly bool `json:"env_reads_answer_only,omitempty"`
	// RawArenaGames plays the games of TextArena without their wrappers and their columns.
	RawArenaGames bool `json:"raw_arena_games,omitempty"`
	// ArenaRewardAsGiven takes a reward of TextArena as it is, also where the game has swapped it with its reason.
	ArenaRewardAsGiven bool `json:"arena_reward_as_given,omitempty"`
	// NoResponseTemplate does not read the response template of a tokenizer.
	NoResponseTemplate bool `json:"no_response_template,omitempty"`
	// UntaggedAnswerCounts gives reasoning-gym the whole reply if it has no answer tags.
	UntaggedAnswerCounts bool `json:"untagged_answer_counts,omitempty"`
	// ResetGetsAllColumns offers `reset` of a package's class either all columns or none.
	ResetGetsAllColumns bool `json:"reset_gets_all_columns,omitempty"`
	// TuplesAsLists turns a tuple into a list between two calls of a method.
	TuplesAsLists bool `json:"tuples_as_lists,omitempty"`
	// ArgsAsJSON gives an object its `args` as JSON has them.
	ArgsAsJSON bool `json:"args_as_json,omitempty"`
	// CompactionByName gives the Compaction to each parameter `c` of a context tool, whatever its hint.
	CompactionByName bool `json:"compaction_by_name,omitempty"`
	// ToolArgumentsClash fails the call of a tool that has a parameter named `function`.
	ToolArgumentsClash bool `json:"tool_arguments_clash,omitempty"`
	// DoneIsPlainBool ends an episode only if `done` is a bool of Python, and not one of NumPy.
	DoneIsPlainBool bool `json:"done_is_plain_bool,omitempty"`
	// SelfByName takes only a parameter named self for the object of a method.
	SelfByName bool `json:"self_by_name,omitempty"`
	// HintsAllOrNone drops all types of a tool if one of its hints cannot be read.
	HintsAllOrNone bool `json:"hints_all_or_none,omitempty"`
	// UnrecordedQuestions keeps only the turns that a manager in Go returns, and lets its questions share a seed.
	UnrecordedQuestions bool `json:"unrecorded_questions,omitempty"`
	// StrayResultsStay shows the model a result whose call a manager in Go has removed.
	StrayResultsStay bool `json:"stray_results_stay,omitempty"`
	// GoBranchPointsIgnored lets a search branch after every decision, whatever a manager or a strategy in Go has chosen.
	GoBranchPointsIgnored bool `json:"go_branch_points_ignored,omitempty"`
	// KeptTurnsDelayTrigger lets a trigger on tokens wait until the prompt has doubled, also if only a kept turn was long.
	KeptTurnsDelayTrigger bool `json:"kept_turns_delay_trigger,omitempty"`

	// Such runs, but not those that only reuse their replies.

	// NotesAreLastReply takes the last reply of a fold for its notes.
	NotesAreLastReply bool `json:"notes_are_last_reply,omitempty"`
	// EstimatorGetsJSON gives an estimator its messages and its ground truth as JSON has them.
	EstimatorGetsJSON bool `json:"estimator_gets_json,omitempty"`
	// ObserversCount counts a reward of weight 0 among the scores of a rollout.
	ObserversCount bool `json:"observers_count,omitempty"`

	// Runs of release 0.7.0 or before.

	// AnyValueConverts reads whatever an environment returns with `str`, `float` and `any`, and refuses none of it.
	AnyValueConverts bool `json:"any_value_converts,omitempty"`
	// RunningScoresAddUp takes the score so far, which TextWorld returns, for the reward of each move.
	RunningScoresAddUp bool `json:"running_scores_add_up,omitempty"`
	// SchemasIsTool treats the methods `schemas` and `operation` of an environment like any others.
	SchemasIsTool bool `json:"schemas_is_tool,omitempty"`
	// SourcesShareDraws numbers the rows that a trainer brings with one counter for all sources of a mixture.
	SourcesShareDraws bool `json:"sources_share_draws,omitempty"`
	// HistoryLosesOpener shows the sampled text of an earlier reply without the "<think>" that ended its prompt.
	HistoryLosesOpener bool `json:"history_loses_opener,omitempty"`
	// NullReplacesDefault gives None to a parameter whose column the row lacks, also if the parameter has a default.
	NullReplacesDefault bool `json:"null_replaces_default,omitempty"`
	// NotesRequestCutEvenly shortens the turns that stay after a fold no sooner than those that its notes replace.
	NotesRequestCutEvenly bool `json:"notes_request_cut_evenly,omitempty"`
	// MaskingEndsPlan plans a summary in the background again after each masking.
	MaskingEndsPlan bool `json:"masking_ends_plan,omitempty"`
	// FailedLeaveWeight gives the weight of a failed branch to its siblings.
	FailedLeaveWeight bool `json:"failed_leave_weight,omitempty"`
	// LastResultsAreTurn counts what follows the last reply in the num_turns of a reward in verl's form.
	LastResultsAreTurn bool `json:"last_results_are_turn,omitempty"`
}
