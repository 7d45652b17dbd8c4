package notice

// The codes that only the Python package gives. It has them by their names.
var (
	_ = define("run-incomplete",
		"The run that Python reads has not begun, or is not complete.",
		"Wait for the job, or continue it with `focus run JOB.yaml --resume`.")
	_ = define("rows-deleted",
		"Training sequences were deleted before Python could read them.",
		"Raise `output.max_mib`, or read the run sooner.")
	_ = define("groups-uneven",
		"The groups have different sizes, and the trainer finds groups by position. With several processes this only warns, because a group may go on in another one.",
		"Pass `filled(group, num_generations)` for each group.").stops()
	_ = define("credit-lost",
		"The job names an estimator other than `rloo` or `grpo`, or a penalty for length, and a converter gives the trainer only rewards.",
		"Remove that from the job, and set it in the trainer. The plug-ins, prime-rl, Tinker and `slime_advantages` take the advantages of focus; see `focus help training`.").stops()
	_ = define("loss-unweighted",
		"The trainer computes a term of its loss, such as KL, entropy or the mask of a sequence, in a way that folds or trees change.",
		"Switch that term off when you compare runs with and without folds or trees; see `focus help reference/trainers`.")
	_ = define("logprobs-raw",
		"The loss reads the logprobs of the servers. The temperature is not 1, and these are the logprobs of temperature 1.",
		"Ask the servers for processed logprobs, or sample at temperature 1.").stops()
	_ = define("staleness-uncorrected",
		"An asynchronous trainer trains tokens of older weights, and its loss does not correct for that.",
		"Switch on the importance weights for single tokens that the message names.").stops()
	_ = define("ratio-per-sequence",
		"TRL would multiply the importance ratios of several turns, so long rollouts would lose most of their weight.",
		"Set `vllm_importance_sampling_mode=\"token_truncate\"`. `FocusTrainer` does so in place of TRL's default, unless the job names this code.").stops()
	_ = define("logprobs-differ",
		"The trainer's logprobs differ grossly from the sampler's. The training goes on because of `check_logprobs=False`.",
		"Check that the trainer has the same weights, images and temperature as the sampler.")
	_ = define("logprobs-unchecked",
		"The trainer cannot judge whether its logprobs match the sampler's.",
		"To get this check, change what the warning names.")
	_ = define("version-untested",
		"A library of the trainer has a version that focus was not tested with.",
		"If the training fails or looks wrong, install a version that the warning names.")
	_ = define("setting-unknown",
		"The trainer has a setting that the plug-in does not know. The training goes on, because the setting has its default.",
		"Check that it concerns no rollouts, rewards or advantages, and list it in the environment variable `FOCUS_HARMLESS`.")
	_ = define("key-replaced",
		"The trainer and the job give different values to a sampling parameter or a variable of the chat template.",
		"Give the trainer the value that you want, or remove the key from the job.").stops()
	_ = define("reward-per-group",
		"A reward function of TRL gets one group in each call instead of the whole batch.",
		"Score each completion by itself, or compare it only with those of the same prompt. If you do, ignore this warning.")
	_ = define("one-rank-works",
		"The main process of `FocusTrainer` runs the rewards and environments of all ranks, and they take most of the time of a rollout.",
		"Pass `all_ranks=True`, unless your code must see all calls in one process.")
	_ = define("prompt-differs",
		"A prompt has other token ids than `GRPOTrainer` would give it.",
		"See the differences in `focus help reference/trainers`.")
	_ = define("packs-repeat",
		"`FocusTrainer` packs its training sequences, and still computes many shared tokens more than once.",
		"Raise `pack_tokens` if the warning advises it. Otherwise, see `focus help rows-repeat`.")
	_ = define("packs-off",
		"The trainer computes single sequences instead of packs, so it computes shared tokens more than once. Its results are still right.",
		"Remove the cause that the warning names, or ignore this warning. See `focus help reference/trainers`.")
	_ = define("sampler-blocked",
		"The trainer's model cannot sample, because your code holds the thread that they share.",
		"If that code waits for the model, use an asynchronous client, or put the code into a file.")
	_ = define("rehearsal-skipped",
		"The rehearsal could not open the job, so the training starts without it.",
		"Fix the error above the warning. If only the trainer can read its tasks, do nothing.")
)
