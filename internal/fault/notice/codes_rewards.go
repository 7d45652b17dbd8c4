package notice

// The codes of rewards, environments and the user's Python code.
var (
	RewardBroke = define("reward-broke",
		"A reward gave no score, and the job went on: it has `on_error: skip`, its weight is 0, or it is built in. Unless its weight is 0, the rollout has no reward.",
		"Fix the first error that the warning shows. `focus help tasks` says what becomes of such a rollout.")
	RewardErrors = define("reward-errors",
		"A reward raises errors of several types. One of them may mean that a service is down.",
		"Fix the reward, or name the type of an outage in `outages`.")
	ErrorScoredZero = define("error-scored-zero",
		"A reward or an environment broke, and `on_error: zero` has scored the rollout 0.",
		"Fix the error, unless only a wrong reply can cause it.")
	RewardConstant = define("reward-constant",
		"A reward gave the same value to all of the first rollouts.",
		"If the warning names another cause, fix that. Otherwise check that the reward gets the text and the column that it needs. If it does, the tasks are too hard or too easy.")
	EnvRewardConstant = define("env-reward-constant",
		"The environment or the agent program gave the same reward to all of the first rollouts. A job that ignores `reward-constant` ignores this warning too. If the context was full, `limit-reached` takes its place.",
		"If the warning names another cause, fix that. Otherwise read a rollout with `focus inspect`, and check that the replies have the form that the environment expects. If they do, the tasks are too hard or too easy.")
	RewardGuess = define("reward-guess",
		"A parameter of a reward can mean two things, such as a column and a part of the rollout.",
		"Write the parameter or the key that the warning names.")
	RewardForm = define("reward-form",
		"A reward gets its completions as messages, and gives all rollouts of a group the same value. It gives other values if it gets texts, so it was probably written for texts.",
		"Write the type hint that the message names.").stops()
	RewardParameter = define("reward-parameter",
		"A reward does not get the correct answer of a row.",
		"Rename the parameter as the message says, give it a default, or set `tasks.columns.truth`.").stops()
	TrainerState = define("trainer-state",
		"A reward reads a value of `trainer_state` that nobody has given.",
		"Pass `max_steps` to `Job`, name each version by its step, or give the values in `reward.args`.").stops()
	NoReward = define("no-reward",
		"More than a tenth of the rollouts ended without a reward. Or `get_reward` of an environment has only ever returned `None`.",
		"Make your reward or environment return a number for every way in which a rollout can end. If a limit ended these rollouts, you can also raise it.")
	ToolError = define("tool-error",
		"A tool or its server reported an error, which the model reads as its own mistake.",
		"If the error means that a service is down, name it in `outages`. If it is a bug, fix the tool.").atMost(12) // the model can cause any number of kinds of errors
	ToolState = define("tool-state",
		"A tool in Go has changed its state in place, although the branches of a tree share it. Or it has returned an `Effect` whose `State` is zero.",
		"Return the next state as `Effect.State`, and copy a map, a slice or the target of a pointer before you change it. If the tool only fills a cache, or means to clear the state, write `warnings: {tool-state: ignore}`.").stops()
	ToolUntyped = define("tool-untyped",
		"A parameter of a tool gets plain JSON, and the model is not told its type, because its hint cannot be read.",
		"Install pydantic 2, and import the type outside of `TYPE_CHECKING`.")
	RandomShared = define("random-shared",
		"`reset` draws random numbers, which are the same in all rollouts of a task.",
		"Name sessions and folders with `uuid` or `tempfile`. If the numbers only make up the task, ignore this warning.")
	TimeLimit = define("time-limit",
		"A tool or a program reached its time limit, which counts as a mistake of the model. If the job sets none, a safety limit ends the rollout as truncated.",
		"If it is only slow, raise the limit that the warning names, or lower `run.concurrency`.")
	Standstill = define("standstill",
		"The job did not run for over a second, as when a scheduler or Ctrl-Z suspends it. So focus repeats the rollouts and rewards that were under way, with their tool calls.",
		"Nothing, if the job was suspended. Otherwise check whether the machine swaps.")
	EnvBroke = define("env-broke",
		"A method of the environment, such as `step`, raised an error or ran out of time. With `on_error: skip`, its rollout has no reward.",
		"Fix the first error that the warning shows. `focus help environments` says what becomes of such a rollout.")
	EnvConvention = define("env-convention",
		"focus has guessed how to call a Python class, or does not call one of its methods.",
		"Set `env.convention`, or change the class as the warning says.")
	ValueUnreadable = define("value-unreadable",
		"A tool or `step` has returned only values that the model cannot read, such as an object without `__str__`. Or a function has returned an end flag such as `\"won\"`, which counts as true, and has never returned a false one.",
		"Return a text or data, and a boolean as a flag. If only the model's own arguments cause such values, write `warnings: {value-unreadable: show}`. It then reads the name of the type.").stops()
	RewardsAdded = define("rewards-added",
		"Both `step` and `get_reward` of a class give rewards. If `get_reward` returns the sum of the rewards of the turns, adding both would count each reward twice.",
		"To add both, write `add_get_reward = True` in the class, or `False` to count only those of `step`.").stops()
	EnvRewardUnused = define("env-reward-unused",
		"The environment gives a reward, and the job's `reward` would replace it. With a length penalty alone, a short wrong answer would win.",
		"To add both, write `reward: [env, score.py]`. If it should not count, write `reward: [{kind: env, weight: 0}, score.py]`.").stops()
	EnvClose = define("env-close",
		"The method `close` of an environment failed, so a container or a file may be left.",
		"Fix `close`.")
	EnvReplay = define("env-replay",
		"The state of an environment cannot be copied or is lost, so its actions run again.",
		"Make the state copyable. If actions give the same results each time, this only costs time.")
	EnvWrapper = define("env-wrapper",
		"An agent program runs in the sandbox itself, so it calls no method of the environment that wraps it.",
		"Move that work into the task or into a reward.").stops()
	EnvOwn = define("env-warning",
		"An environment that was added to focus in Go has given its own warning.",
		"Follow the text of the warning.")
	PythonBlocked = define("python-blocked",
		"Python code waits without using the CPU, and other calls wait for it.",
		"Use `async def` with asynchronous clients, or raise `python.workers`.")
	PythonObject = define("python-object",
		"The job gets its code as Python objects, but has a setting that works only for code in files.",
		"Put the code into a file, or remove the setting.")
	ObjectWaits = define("object-waits",
		"A call of a Python object has waited for a minute.",
		"Look at the line that the warning names. To end such calls sooner, set `python.limit`.")
	TaskValues = define("task-values",
		"Your script has passed tasks or `args` as Python values, and your code gets one of them with another type.",
		"Convert the value in your script, or check that your code expects this form.")
	ObjectVariables = define("object-variables",
		"A Python object reads variables that had other values when the training began.",
		"Nothing, if they follow a schedule. The earlier rollouts keep their rewards.")
	VariablesChanged = define("variables-changed",
		"A Python object reads variables that had other values when the unfinished run began, so its rollouts would follow two rules.",
		"Restore the values, or start a new run that reuses the replies.").stops()
	CreditBroke = define("credit-broke",
		"An advantage estimator in Python has raised an error, taken too long or returned no usable numbers, so its group cannot be trained.",
		"Let the code cope with any group, also with one rollout or equal rewards. Then run the job again with `--reuse`. To leave such groups out, write `warnings: {credit-broke: show}`.").stops()
	ValueBatch = define("value-batch",
		"A value model in Python fails on large batches, or its values depend on the other nodes of a batch.",
		"Lower `value.batch`. With 1, no result depends on timing.")
	RehearsalFailed = define("rehearsal-failed",
		"In the check at the start, your Python code has raised an error on made-up input. If that happens in the run, the job stops, or the rollout is not trained.",
		"Let the code cope with any reply of the model. If only the made-up input can cause the error, do nothing.")
	PythonOverloaded = define("python-overloaded",
		"Several calls reached their time limit together, or a worker ended. They run again with fewer at once.",
		"Raise `python.limit`, lower `run.concurrency`, or look for a leak in `python.log`.")
	LandlockRefusal = define("landlock-refusal",
		"Landlock refused a call of a reply, which then failed its tests. It may pass with namespaces.",
		"Run where namespaces are allowed. `focus doctor` says how.")
	NoVerdict = define("no-verdict",
		"The verifier of a terminal task gave no reward, so the rollout got 0.",
		"Read the report on the rollout's page in `focus view`. If the verifier is only slow, raise its time limit.")
	TestRunner = define("test-runner",
		"The model can change the test runner, or has changed it.",
		"Read the report on the rollout's page in `focus view`. Give `sandbox.command` the same release of focus as the job.")
	ProgramAnswer = define("program-answer",
		"The text that a reward got may not be the answer of the agent program.",
		"Print the answer last and logs to the standard error, or choose the text as the warning says.")
	ProgramFailed = define("program-failed",
		"The agent program failed after a reply, which counts as a mistake of the model.",
		"Fix the program, unless only a wrong reply makes it fail.")
	ProgramCache = define("program-cache",
		"The agent program has a cache of replies, or it asked the policy nothing and so may have one.",
		"Switch off the cache of the program.")
	ProgramColumns = define("program-columns",
		"The task file of the program lacks the columns that may hold the answer.",
		"If the program needs one, name it in `player.columns`.")
	ProgramModels = define("program-models",
		"The program asks for several models, and the policy would answer and be trained as all of them, even as a judge.",
		"Say in `player.models` what each name means; see `focus help programs`.").stops()
	ProgramAgents = define("program-agents",
		"The program has several agents, and a reward reads or scores the wrong one.",
		"Name the agents and set `player.main`, or let the reward read `output`; see `focus help programs`.").stops()
	AgentsUncertain = define("agents-uncertain",
		"The program has several agents, and a reward may have read or scored the wrong one.",
		"Name the agents as `focus help programs` says.")
	ProgramDeadline = define("program-deadline",
		"The agent program stopped waiting for a slow reply. When focus started it again, it sent other requests, so it never got that reply. A training would then favour short replies.",
		"Let the program wait for each reply, or send the same requests in each play.").stops()
	RequestRefused = define("request-refused",
		"focus refused a request of the agent program, so its rollout has no reward.",
		"Change the request as the error says.")
	SecretInOutput = define("secret-in-output",
		"The output of the program has a secret, so rewards get a mask in its place.",
		"Do not print secrets.")
	SecretInAnswer = define("secret-in-answer",
		"The program's answer contains the text of a secret, and so does the task. focus masks secrets, so rewards would get a mask in place of a right answer.",
		"Use a longer secret, or give a value that is no secret another name in `player.variables`.").stops()
)
