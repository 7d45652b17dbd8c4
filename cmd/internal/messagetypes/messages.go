package main

// stubs returns the files that this program writes.
func stubs() []stub { return []stub{workerStub(), jobStub()} }

// jsonObject is the type of a JSON object whose keys the user chooses, such as the row of a task.
const jsonObject = "dict[str, Any]"

func workerStub() stub {
	const host = "env/python."
	return stub{
		path:  "python/focus_worker/runtime/messages.pyi",
		title: "The frames that focus sends to a worker, and their answers. python/wire.md describes the protocol.",
		messages: map[string]message{
			"SentFrame":         {host + "frame", goWrites},
			"StepCall":          {host + "toolCall", goWrites},
			"ContentPart":       {"internal/content.Part", goWrites},
			"AnswerLine":        {host + "answerLine", goReads},
			"LoadedFiles":       {host + "loadedFiles", goReads},
			"LoadedTools":       {host + "loadedTools", goReads},
			"LoadedReward":      {host + "loadedReward", goReads},
			"LoadedEnvironment": {host + "loadedEnvironment", goReads},
			"LoadedMethod":      {host + "loadedMethod", goReads},
			"ScoreAnswer":       {host + "scoreAnswer", goReads},
			"FormAnswer":        {host + "formTrial", goReads},
			"TasksAnswer":       {host + "tasksAnswer", goReads},
			"ProbeAnswer":       {host + "probeAnswer", goReads},
			"StepAnswer":        {host + "stepped", goReads},
			"PlayAnswer":        {host + "returned", goReads},
			"UsedAnswer":        {host + "usedAnswer", goReads},
			"GPUAnswer":         {host + "gpuAnswer", goReads},
			"MachineAnswer":     {host + "Machine", goReads},
			"AnswerMessage":     {host + "message", goReads},
			"AnswerPart":        {host + "part", goReads},
			"AnswerToolCall":    {"rollout.ToolCall", goReads},
			"AnswerPicture":     {"rollout.PlacedPicture", goReads},
		},
		types: map[string]string{
			host + "frame.Row":     jsonObject,
			host + "frame.Trainer": jsonObject,
			host + "sample.Row":    jsonObject,
			host + "frame.Files":   "dict[str, str]",
			host + "frame.Parts":   "dict[str, list[ContentPart]]",
			// focus sends the hashes of the images, and operations.score puts the images in their place.
			host + "sample.Pictures": "list[Any]",
		},
		neverNil: []string{host + "sample.Prompt", host + "sample.Completion", host + "sample.Notes"},
	}
}

func jobStub() stub {
	const (
		api      = "cmd/internal/run/jobapi."
		training = "cmd/internal/run/training."
	)
	return stub{
		path:  "python/focus_rollouts/_messages.pyi",
		title: "The requests and replies of `focus job`. docs/reference/formats.md describes its routes.",
		messages: map[string]message{
			"JobFlags":        {"cmd/internal/cli.stdinFlags", goReads},
			"JobAddress":      {"cmd/internal/cli.jobAddress", goWrites},
			"JobDescription":  {"cmd/internal/run/job.Description", goWrites},
			"JobReply":        {training + "Description", goWrites},
			"BatchRequest":    {api + "batchRequest", goReads},
			"PlayRequest":     {api + "playRequest", goReads},
			"EvaluateRequest": {api + "Evaluation", goReads},
			"EvaluateReply":   {"cmd/internal/evaluate.Report", goWrites},
			"WarningRequest":  {api + "warningRequest", goReads},
			"WarningReply":    {api + "warningReply", goWrites},
			"WarningsReply":   {api + "warningsReply", goWrites},
			"WeightsRequest":  {api + "weightsRequest", goReads},
			"ResumeRequest":   {training + "Moved", goReads},
			"EndRequest":      {"cmd/internal/run/program.Ending", goReads},
			"ErrorReply":      {api + "errorReply", goWrites},
			"State":           {training + "State", goWrites},
			"Step":            {"cmd/internal/run/rundir.Step", goWrites},

			"PolicyDescription": {"policy.Description", goWrites},
			"JobWarning":        {"internal/notice.Warning", goWrites},
			"PolicyWeights":     {"policy.Weights", goWrites},
		},
		neverNil: []string{api + "warningsReply.Notices", "cmd/internal/run/job.Description.Keys", "cmd/internal/run/job.Description.Sources"},
	}
}
