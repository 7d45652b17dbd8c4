package notice

// The codes about methods in Python, and about the runs that play returns.
var (
	MethodGuessed = define("method-guessed",
		"focus has guessed from the code of a context manager or a search how to call it, and the guess can change training sequences.",
		"Add the declaration that the warning names.")
	MethodIgnored = define("method-ignored",
		"A part of a context manager or a search has no effect, or its effect is probably not what you meant.",
		"Change what the warning names. If the code is as you want it, ignore this warning.")
	RewardAlone = define("reward-alone",
		"The search reads rewards, so each of TRL's `reward_funcs` gets one completion in a call.",
		"If no function compares completions with each other, set `reward.compares` to false. Otherwise let the search choose by `node.value`.")
	RunComplete = define("run-complete",
		"`play` has returned the complete run in `out`, and has generated nothing.",
		"To run the job again, pass `replace=True` or another `out`. To read the old run, use `Run(out)`.")
)
