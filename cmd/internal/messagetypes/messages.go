package main

// stubs returns the files that this program writes.
func stubs() []stub { return []stub{workerStub(), methodStub(), jobStub()} }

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
			"TaskTool":          {"rollout.ToolSchema", goWrites},
			"ContentPart":       {"internal/turn/content.Part", goWrites},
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
			"CellsAnswer":       {host + "cellsAnswer", goReads},
			"ColumnAnswer":      {host + "columnAnswer", goReads},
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
			// null leaves these fields at their zero values.
			host + "loadedReward.Reply":      "str | None",
			host + "loadedEnvironment.Count": "int | None",
			// Each agent has at least one message.
			host + "sample.Agents": "dict[str, list[Message]]",
		},
		neverNil: []string{host + "sample.Prompt", host + "sample.Completion", host + "sample.Notes"},
	}
}

func methodStub() stub {
	const method = "cmd/internal/job/method."
	return stub{
		path:  "python/focus_worker/methods/messages.pyi",
		title: "The inputs, requests and results of context managers, searches, estimators and value models.",
		messages: map[string]message{
			"MethodStep":  {method + "workerStep", goReads},
			"LoadedCode":  {method + "loadedCode", goReads},
			"ChatMessage": {method + "chatMessage[any]", goWrites},

			"MessageItem": {method + "item", goReads},
			"NewMessage":  {method + "chatMessage[[]content.Part]", goReads},
			"NewCall":     {method + "chatCall", goReads},
			"NewFunction": {method + "chatFunction", goReads},
			"NewPart":     {"internal/turn/content.Part", goReads},
			"HintMessage": {"rollout.Message", goReads},
			"HintCall":    {"rollout.ToolCall", goReads},
			"HintPicture": {"rollout.PlacedPicture", goReads},

			"AskRequest":   {method + "question", goReads},
			"AskAnswer":    {method + "answer", goWrites},
			"ScoreRequest": {method + "scoreCall", goReads},
			"ScoreResult":  {"rollout.ScoreResult", goWrites},

			"ManagerDefinition": {method + "definition", goReads},
			"BuiltInTrigger":    {method + "definition.Triggers", goReads},
			"ManagerHooks":      {method + "hooks", goReads},
			"ManagerInput":      {method + "managerInput", goWrites},
			"ConversationStart": {method + "start", goWrites},
			"ManagerRequest":    {method + "managerRequest", goReads},
			"WorkspaceAnswer":   {method + "workspaceAnswer", goWrites},
			"BuiltInAnswer":     {method + "builtInAnswer", goWrites},
			"ManagerResult":     {method + "managerResult", goReads},

			"SearchDefinition": {method + "searchDefinition", goReads},
			"SearchInput":      {method + "searchInput", goWrites},
			"ExpandRequest":    {method + "expandCall", goReads},
			"ExpandAnswer":     {method + "expandAnswer", goWrites},
			"SearchNode":       {method + "searchNode", goWrites},
			"SearchReport":     {method + "searchReport", goReads},
			"SharedAddition":   {"dataset.SharedAddition", goReads},
			"SearchResult":     {method + "searchResult", goReads},

			"ScorerDefinition":   {method + "scorerDefinition", goReads},
			"CreditInput":        {method + "creditEpisodes", goWrites},
			"EarlierCreditInput": {method + "creditInput", goWrites},
			"RolloutCredit":      {method + "rolloutCredit", goReads},
			"ValueInput":         {method + "valueInput", goWrites},
			"ValueNode":          {method + "valueNode", goWrites},
			"ScorerResult":       {method + "scorerResult", goReads},
		},
		types: map[string]string{
			method + "stateChange":        "str", // only the log has the other form, a patch
			method + "valueInput.Nodes":   "list[ValueNode]",
			method + "expandAnswer.Paths": "list[list[SearchNode]]",
			method + "question.MaxTokens": "int | None", // null leaves the field at 0
			method + "start.Row":          jsonObject,
			method + "searchInput.Row":    jsonObject,
			method + "searchInput.State":  jsonObject,
			method + "creditEpisodes.Row": jsonObject,
		},
		neverNil: []string{
			method + "managerInput.News", method + "conversationUpdate.Messages", method + "start.Seed", method + "valueNode.Messages",
			method + "creditEpisodes.Nodes", method + "creditEpisodes.Rollouts", method + "creditInput.Rollouts", method + "creditResult.Rewards",
			"internal/turn/outline.Ended.Outline",
		},
	}
}

func jobStub() stub {
	const (
		api      = "cmd/internal/training/jobapi."
		training = "cmd/internal/training."
	)
	return stub{
		path:  "python/focus_rollouts/_protocol/_messages.pyi",
		title: "The requests and replies of `focus job`. `focus help reference/formats` describes its routes.",
		messages: map[string]message{
			"JobFlags":        {"cmd/internal/cli.stdinFlags", goReads},
			"JobAddress":      {"cmd/internal/cli.jobAddress", goWrites},
			"JobDescription":  {"cmd/internal/job.Description", goWrites},
			"JobReply":        {training + "Description", goWrites},
			"BatchRequest":    {api + "batchRequest", goReads},
			"PlayRequest":     {api + "playRequest", goReads},
			"StepRequest":     {training + "Trained", goReads},
			"StepReply":       {api + "stepReply", goWrites},
			"EvaluateRequest": {api + "Evaluation", goReads},
			"EvaluateReply":   {"cmd/internal/cli/evaluate.Report", goWrites},
			"WarningRequest":  {api + "warningRequest", goReads},
			"WarningReply":    {api + "warningReply", goWrites},
			"WarningsReply":   {api + "warningsReply", goWrites},
			"WeightsRequest":  {api + "weightsRequest", goReads},
			"ResumeRequest":   {training + "Moved", goReads},
			"EndRequest":      {"cmd/internal/program.Ending", goReads},
			"ErrorReply":      {api + "errorReply", goWrites},
			"State":           {training + "State", goWrites},
			"Step":            {"internal/batch/rundir.Step", goWrites},

			"PolicyDescription": {"policy.Description", goWrites},
			"JobWarning":        {"internal/fault/notice.Warning", goWrites},
			"PolicyWeights":     {"policy.Weights", goWrites},
		},
		neverNil: []string{api + "warningsReply.Notices", "cmd/internal/job.Description.Keys", "cmd/internal/job.Description.Sources"},
	}
}
