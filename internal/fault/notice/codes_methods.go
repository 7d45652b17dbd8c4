package notice

// The codes about methods in Python, and about the runs that play returns.
var (
	MethodGuessed = define("method-guessed",
		"The code of a context manager does not declare how to call it, and a guess would change training sequences.",
		"Add the declaration, or change the name, as the error says.").stops()
	StateValues = define("state-values",
		"The state of a context manager, a search or an estimator has a value whose class is not stored, such as a `Counter` or a member of an enum.",
		"Store the plain value, as in `dict(counts)`, and convert it where you read it.").stops()
	MethodBroke = define("method-broke",
		"A context manager or a search has raised an error, taken too long or returned an unusable value. A rollout whose reply has caused that would escape its loss.",
		"Let the code cope with any reply. A manager rejects notes with `IncompleteCompactionError`. To leave such rollouts out, write `warnings: {method-broke: show}`.").stops()
	MethodIgnored = define("method-ignored",
		"A part of a context manager or a search has no effect, or its effect is probably not what you meant.",
		"Change what the warning names. If the code is as you want it, ignore this warning.")
	RewardAlone = define("reward-alone",
		"A reward that may compare the rollouts of a task got one rollout alone, for example because the search reads rewards.",
		"If the reward scores each rollout by itself, give it the key `compares: false`. Otherwise use groups of several rollouts, and a search that reads no rewards.").stops()
	GroupThinned = define("group-thinned",
		"A reward that compares rollouts got only one, because the others of its group had failed or stopped.",
		"If this happens often, use larger groups.")
	RunUnfinished = define("run-unfinished",
		"`play` has no `out`, and the last run is unfinished. A new run takes the model's replies from it if they fit. Tools and rewards run again.",
		"To resume the unfinished run, pass its folder as `out`. To sample all replies again, pass `replace=True`.")
	RunComplete = define("run-complete",
		"`play` has returned the complete run in `out`, and has generated nothing.",
		"To run the job again, pass `replace=True` or another `out`. To read the old run, use `Run(out)`.")
)
