package program

import (
	_ "embed"
	"encoding/json"
	"path"
)

//go:embed terminus.py
var terminusScript string

// terminus is the preset of Terminus 2. That agent is a Python class of Harbor and no command, so a script of focus
// runs it. It is tested with Harbor 0.32.0.
var terminus = preset{
	Program: "harbor", Install: "pip install harbor", OnlyItsPython: true, OnlyText: true,
	Launch: func(s launchSettings) launch {
		options := map[string]any{
			"model_name": "openai/" + s.Model, "api_base": s.URL + "/v1",
			"llm_call_kwargs": map[string]int{"timeout": requestTimeoutMS / 1000},
		}
		if s.Window > 0 {
			options["model_info"] = map[string]int{"max_input_tokens": s.Window, "max_output_tokens": s.MaxTokens}
			// By default, Terminus summarizes when fewer than 8,000 tokens are free. With a small context length, it
			// would do so at each turn.
			options["proactive_summarization_threshold"] = min(8000, s.Window/4)
		}
		text, _ := json.Marshal(options) // texts and numbers always have a JSON form
		return launch{
			Args: []string{path.Join(s.Home, "terminus.py"), string(text)},
			// LiteLLM would download its list of prices.
			Env:   []string{"LITELLM_LOCAL_MODEL_COST_MAP=True", "HARBOR_TELEMETRY=0"},
			Files: map[string]string{"terminus.py": terminusScript}, Input: s.Prompt,
		}
	},
}

// pythonOf returns the first words of a command line that starts the Python interpreter of a script. program has the
// words that start the script itself.
func pythonOf(program []string) []string {
	last := program[len(program)-1]
	switch {
	case last == "-B" || pythonName.MatchString(path.Base(last)):
		return program // the job's command names a Python
	case len(program) > 1:
		return program[:len(program)-1] // the Python of the host is mounted, and the script is its last argument
	}
	// The script is in the image, and its first line names its Python.
	return []string{"bash", "-c", `read -r line <"$(command -v "$0")" && exec ${line#\#!} "$@"`, program[0]}
}
