package program

import (
	"cmp"
	"math"
	"strconv"
)

// preset says how a well-known agent program is started.
type preset struct {
	// Program is looked for beside python.interpreter and in the PATH. Install says how to get it.
	Program, Install string
	// OnlyItsPython says that Program itself is not started, but the Python interpreter that it is installed for.
	OnlyItsPython bool
	// OnlyText says that the program has no tool that shows the model a picture file.
	OnlyText bool
	Launch   func(launchSettings) launch
}

// start returns the first words of the command line, which stand before the arguments of a launch. program has the
// words that start Program.
func (p preset) start(program []string) []string {
	if p.OnlyItsPython {
		return pythonOf(program)
	}
	return program
}

// launchSettings is what a preset needs to know to start its program for one rollout.
type launchSettings struct {
	// URL is the gateway as the program reaches it, without /v1.
	URL, Key, Model string
	Prompt          string
	// Home is an empty folder of the program, and its HOME.
	Home string
	// Window is the model's context length, or 0 if that is unknown. MaxTokens is the most tokens of one reply.
	Window, MaxTokens int
	// Pictures says that the model takes pictures. Some programs drop them unless they are told so.
	Pictures bool
}

// inputs returns the kinds of input that the model takes, as a JSON list for a program's configuration.
func (s launchSettings) inputs() string {
	if s.Pictures {
		return `["text", "image"]`
	}
	return `["text"]`
}

// launch says how a command is started for one rollout: its arguments, environment variables, files and standard input.
type launch struct {
	Args, Env []string
	// Files has the texts that are written before the start, by their paths below the program's home.
	Files map[string]string
	Input string
}

var presets = map[string]preset{
	"claude-code": claudeCode, "codex": codex, "mini-swe-agent": miniSWEAgent, "opencode": opencode, "pi": pi, "terminus-2": terminus,
}

var miniSWEAgent = preset{
	Program: "mini", Install: "pip install mini-swe-agent", OnlyText: true,
	Launch: func(s launchSettings) launch {
		// Since release 3, it compacts its context near this length, and does not start without one.
		longestPrompt := math.MaxInt32
		if s.Window > 0 {
			longestPrompt = max(s.Window-s.MaxTokens, s.Window*2/3)
		}
		return launch{
			Args: []string{
				"--agent-class=default", "--model=openai/" + s.Model, "--cost-limit=0", "--task=" + s.Prompt,
				"--config=mini.yaml", "--config=model.model_kwargs.api_base=" + s.URL + "/v1",
				"--config=model.context_window=" + strconv.Itoa(longestPrompt),
			},
			// LiteLLM would download its list of prices.
			Env: []string{"MSWEA_CONFIGURED=true", "MSWEA_SILENT_STARTUP=1", "MSWEA_COST_TRACKING=ignore_errors", "LITELLM_LOCAL_MODEL_COST_MAP=True"},
		}
	},
}

// The range of the output limit that a known agent is told, if the job has none.
const (
	leastOutputLimit = 4096
	// mostOutputLimit is what Claude Code and OpenCode ask for by default.
	mostOutputLimit = 32_000
)

// outputLimit returns the limit of a reply that a known agent is told. The agents subtract it from the context length
// to know when to compact, so with the whole context as the limit they would compact at each turn.
func (p *Player) outputLimit() int {
	usual := min(max(leastOutputLimit, cmp.Or(p.Window()/8, mostOutputLimit)), mostOutputLimit)
	return cmp.Or(p.job.Agent.MaxTokens, usual)
}
