package program

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"focus/cmd/internal/program/gateway"
	"focus/internal/fault/suggest"
	"focus/internal/text/lazyregexp"
)

// Name is the kind in job files.
const Name = "program"

// safetyTimeout ends a program for which neither the job nor the task has set a limit. It is far above ordinary use, so
// that it decides the reward only of a program that hangs.
const safetyTimeout = 6 * time.Hour

// Config says which program plays. Without command, agent and path, a trainer hands the rollouts out.
type Config struct {
	// Command is started for each rollout, such as [python, my_agent.py]. The word "{prompt}" becomes the
	// prompt, which otherwise comes on its input, and "{task}" the path of a JSON file with the row. With `agent`,
	// it names that program's file and more arguments.
	Command []string `yaml:"command"`
	// Agent is a known program, for `env: terminal`: claude-code, codex, mini-swe-agent, opencode, pi or terminus-2.
	Agent string `yaml:"agent"`
	// Path is a Python file with an async function, which is called for each rollout and may return its reward.
	Path string `yaml:"path"`
	// Name is the function of `path` that is called. Default: play, or the only async function of the file.
	Name string `yaml:"name"`
	// Variables lists the names of environment variables that a command gets from yours. Those that focus sets for
	// each rollout, such as OPENAI_API_KEY, are refused. Default: none.
	Variables []string `yaml:"variables" resume:"free"`
	// Columns lists the columns of the row that the program gets, such as [level, extra_info.tools]. Default: all
	// for a function, all but the correct answer for a command, and none in the sandbox.
	Columns []string `yaml:"columns"`
	// Timeout limits the program's own time in one rollout, without its waits for the model. The rollout is
	// then scored. Default: the limit of a terminal task, or a safety limit of 6h.
	Timeout time.Duration `yaml:"timeout"`
	Rules   gateway.Rules `yaml:",inline"`
}

var (
	// placeholder matches an argument that is {prompt} or {task}, or a flag with such a value. A placeholder within a
	// longer text is refused, because in a script the prompt would run as code.
	placeholder = lazyregexp.New(`^(--?[\w-]+=)?\{(prompt|task)\}$`)
	variable    = lazyregexp.New(`^[A-Za-z_]\w*$`)
)

// Starts reports whether focus starts a process for each rollout, as it does with the keys command and agent.
func (c Config) Starts() bool { return len(c.Command) > 0 || c.Agent != "" }

// Validate reports every problem at once.
func (c Config) Validate() error {
	errs := []error{c.Rules.Validate()}
	if c.Path != "" && c.Starts() {
		errs = append(errs, errors.New("path: cannot be used with command or agent: choose one"))
	}
	if c.Name != "" && c.Path == "" {
		errs = append(errs, errors.New("name: is the function of a Python file, so it needs path"))
	}
	if len(c.Variables) > 0 && !c.Starts() {
		errs = append(errs, errors.New("variables: are for command and agent; a function has your whole environment"))
	}
	if c.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout: %s is less than 0", c.Timeout))
	}
	if c.Command != nil && (len(c.Command) == 0 || c.Command[0] == "") {
		errs = append(errs, errors.New("command: needs a program, such as [python, my_agent.py]"))
	}
	if _, ok := presets[c.Agent]; !ok && c.Agent != "" {
		names := slices.Sorted(maps.Keys(presets))
		errs = append(errs, fmt.Errorf("agent: %q is not known%s (known: %s). Start other programs with command", c.Agent, suggest.Nearest(c.Agent, names), strings.Join(names, ", ")))
	}
	for _, word := range c.Command {
		hasPlaceholder := strings.Contains(word, "{prompt}") || strings.Contains(word, "{task}")
		if hasPlaceholder && !placeholder.MatchString(word) {
			errs = append(errs, fmt.Errorf(`command: %q has a placeholder within a text. Make it a word of its own, as in [sh, -c, 'agent "$0"', "{prompt}"]`, word))
		}
	}
	for _, name := range c.Variables {
		// The entry may be "KEY=value", so the message must not repeat it.
		if !variable.MatchString(name) {
			errs = append(errs, errors.New("variables: an entry is not the name of a variable; set the value in your environment"))
		}
	}
	return errors.Join(errs...)
}
