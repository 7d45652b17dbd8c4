package notice

// The codes of models, servers, sandboxes, workers and the files of a run.
var (
	ModelFolder = define("model-folder",
		"The model's folder lacks a chat template, or its stop token is ordinary text.",
		"Use the model's own files, or set `policy.template: chatml` if the model reads ChatML. `focus doctor MODEL` shows which files focus reads.").stops()
	CacheUnchecked = define("cache-unchecked",
		"The hub gave no list of files, so focus cannot know whether the cache has the whole model or dataset.",
		"Run the job once where the hub can be reached, or name a folder on the disk.")
	PolicyOwn = define("policy-warning",
		"The model's tokenizer is slow or lacks a stop token, or a policy in Go has given its own warning.",
		"Follow the text of the warning.")
	ServerGone = define("server-gone",
		"A server is down or overloaded, and the job waits for it.",
		"Start the server again within `run.outage_wait`.")
	ServerUnused = define("server-unused",
		"One server gets no work, because it is down or has other weights.",
		"Start it again, and load the newest weights.")
	ServerSetup = define("server-setup",
		"The servers work, but less well than they could.",
		"Change the server, `policy.urls` or the limit as the warning says.")
	WeightsUnproven = define("weights-unproven",
		"focus cannot be sure which weights a server samples with, so training sequences may get a wrong version.",
		"Change the server as the warning says; see `focus help models`.")
	WeightsUpdate = define("weights-update",
		"An update of the weights did not reach a server, or did not end.",
		"Load the weights again.")
	WeightsReloaded = define("weights-reloaded",
		"A server has restarted, has failed in an update or was used by another job, and focus has loaded the last weights into it again.",
		"The training goes on. Look for the cause in the server's log.")
	WeightsUnchecked = define("weights-unchecked",
		"focus cannot check that an update of the weights fits a server, or that it has arrived.",
		"Change the server as the warning says, or compare the trainer's logprobs with those of the training sequences.")
	WeightsUnchanged = define("weights-unchanged",
		"An update has changed no checksum of a server, so it may not have arrived.",
		"Check the learning rate and the gradient, and look for the update in the server's log.")
	WeightsDiffer = define("weights-differ",
		"Two servers have different checksums after an update, so one may sample with wrong weights.",
		"Start all servers with the same flags, and load the weights again. If they differ on purpose, write `warnings: {weights-differ: ignore}`.").stops()
	WeightsMoved = define("weights-moved",
		"An update has moved the logprobs much further than a training step does.",
		"Check the learning rate, and that the server's quantisation fits the weights. If the new weights are many steps ahead of the old ones, ignore this warning.")
	HostShortage = define("host-shortage",
		"The machine ran out of memory, disk or processes, so some work runs again with fewer at once.",
		"Lower `run.concurrency`, or use a larger machine.")
	SandboxHost = define("sandbox-host",
		"The machine cannot provide or monitor all that a sandbox may need, so a correct rollout may get a low reward.",
		"`focus doctor` shows what is missing; see `focus help sandbox`.")
	SandboxOnline = define("sandbox-online",
		"A rented sandbox would have an open network, in which the code of replies can look for answers.",
		"For terminal tasks, choose with `sandbox.downloads` or `sandbox.hosts`. If the provider cannot close the network, use another one or a local sandbox.").stops()
	SandboxLeft = define("sandbox-left",
		"A rented sandbox may still run, and cost money.",
		"End it at the provider.").atMost(10_000)
	Unencrypted = define("unencrypted",
		"Other machines would reach the job without encryption. Whoever reads the network can run code.",
		"Use TLS; see `focus help operation`. In a private network, write `warnings: {unencrypted: ignore}`, and give each worker `--unencrypted`.").stops()
	NoWorker = define("no-worker",
		"The job has no worker, or its queue does not answer.",
		"Start `focus work`, or the queue.")
	WorkerFailed = define("worker-failed",
		"A worker does not answer, or cannot run the job. Other workers take its tasks.",
		"Read the output of that worker.")
	WorkerFiles = define("worker-files",
		"Workers do not get some files that lie beside the program, and it may need them.",
		"Name all that the program reads in `run.files`.")
	NoLocks = define("no-locks",
		"The file system has no locks, so two jobs could write the same run.",
		"Start only one job in this folder, or use another file system.")
	DiskFills = define("disk-fills",
		"At the present rate, the run fills its disk before it ends.",
		"Make room, or set `output.compression: zstd`. A training can set `output.max_mib`.")
	SizeLimit = define("size-limit",
		"The newest shards and the images in use do not fit into `output.max_mib`.",
		"Raise the limit.")
	ShardsMissing = define("shards-missing",
		"Somebody has deleted shards of a training, which goes on without them.",
		"Set `output.max_mib` instead. It deletes their images too.")
	RulesChanged = define("rules-changed",
		"Another release began this training, which goes on under the rules of this one.",
		"Read the changelog. To bring an old default back, set its key and use a new output folder.")
	RepliesLost = define("replies-lost",
		"Logged replies are damaged or gone, so the model is asked again.",
		"If a reused run was moved, name its new place with `--reuse`. Otherwise check the disk.")
)
