package program

// preset says how a well-known agent program is started.
type preset struct {
	// Program is looked for beside python.interpreter and in the PATH. Install says how to get it.
	Program, Install string
	// OnlyItsPython says that the Python of Program is started in its place.
	OnlyItsPython bool
	// OnlyText says that it has no tool that shows the model a picture file.
	OnlyText bool
	Launch   func(setting) launch
}

// start returns the words before the arguments of a launch, given those that start Program.
func (p preset) start(program []string) []string {
	if p.OnlyItsPython {
		return pythonOf(program)
	}
	return program
}

// setting is what a program is told in one rollout.
type setting struct {
	// URL is the gateway as the program reaches it, without /v1.
	URL, Key, Model string
	Prompt          string
	// Home is an empty folder of the program, and its HOME.
	Home string
	// Window is the model's window, or 0 if that is unknown. MaxTokens is the most tokens of one reply.
	Window, MaxTokens int
	// Pictures says that the model takes pictures. Some programs drop them unless they are told so.
	Pictures bool
}

// inputs returns the JSON list of what the model takes.
func (s setting) inputs() string {
	if s.Pictures {
		return `["text", "image"]`
	}
	return `["text"]`
}

// launch is what a program needs beside the usual variables.
type launch struct {
	Args, Env []string
	// Files are written first, by their paths below its home.
	Files map[string]string
	Input string
}

var presets = map[string]preset{
	"claude-code": claudeCode, "codex": codex, "mini-swe-agent": miniSWEAgent, "opencode": opencode, "pi": pi, "terminus-2": terminus,
}

var miniSWEAgent = preset{
	Program: "mini", Install: "pip install mini-swe-agent", OnlyText: true,
	Launch: func(s setting) launch {
		return launch{
			Args: []string{
				"--agent-class=default", "--model=openai/" + s.Model, "--cost-limit=0", "--task=" + s.Prompt,
				"--config=mini.yaml", "--config=model.model_kwargs.api_base=" + s.URL + "/v1",
			},
			// LiteLLM would download its list of prices.
			Env: []string{"MSWEA_CONFIGURED=true", "MSWEA_SILENT_STARTUP=1", "MSWEA_COST_TRACKING=ignore_errors", "LITELLM_LOCAL_MODEL_COST_MAP=True"},
		}
	},
}
