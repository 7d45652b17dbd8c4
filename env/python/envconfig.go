package python

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"focus/env"
	"focus/internal/turn/scoring"
)

// EnvConfig names an environment of the user.
type EnvConfig struct {
	// Path is your Python file, such as env.py, or an installed module.
	Path string `yaml:"path"`
	// Name is the class or function of the file. Default: the only environment that the file
	// has.
	Name string `yaml:"name"`
	// Args are passed to the class or function.
	Args map[string]any `yaml:"args"`
	// Convention says how a class of yours is run. With trl its methods are tools; with gymnasium
	// its method `step` gets the reply. Default: gymnasium if `step` returns three or more values, which a type hint can declare.
	// With trl `close` is a tool too; with gymnasium only the methods in the attribute `tools` are.
	Convention string `yaml:"convention"`
	// Text says what `step` gets of a reply: `answer` is the reply without its reasoning, `reply` is all of it without
	// special tokens, and `prompt_and_reply` is the first prompt and the reply, with special tokens.
	// Default: `reply` for SkyRL-Gym and GEM, and else `answer`.
	Text string `yaml:"text,omitempty"`
	// Threads is how many calls may run at the same time in threads, at most 4096. Set it for
	// thread-safe code that waits, for example for a service. Default (0): no threads, and each worker
	// runs one call at a time unless the code is async.
	Threads int `yaml:"threads" resume:"free"`
	// SplitGroups lets the rollouts of a group run in different Python processes, so that a few tasks can use all
	// `python.workers`. The rollouts of a task must then share no global variable, file or port. It has no effect on an
	// object, with a search that branches or `tasks.start`, or if a reward reads the environments. Default: what the
	// attribute `split_groups` of the class says, and else false.
	SplitGroups *bool `yaml:"split_groups,omitempty" resume:"free"`
	// Outages adds to the job's section `outages`, for this code alone. Default: nothing.
	Outages Outages `yaml:"outages"`
	// ResultBytes is a short form of `limits.result_bytes`.
	ResultBytes int `yaml:"result_bytes"`
	// OnError says what a rollout gets if `step` or `get_reward` raises an error, reaches its time limit or returns no
	// score: 0 with `zero`, and no reward with `skip`. A resume may change it. Default: the job stops.
	OnError string `yaml:"on_error"`
	// PlayOnce says that a rollout that has ended is not run again when a killed run is resumed. Default
	// true. It has no effect if a reward reads the objects of the environment, because they are gone after
	// a kill.
	PlayOnce *bool `yaml:"play_once" default:"true"`
	// Branching says how a tree search continues a rollout more than once. With `copy` it uses
	// copy.deepcopy; with `replay` it runs the actions again in a new object. If neither this key nor the class
	// chooses, focus copies as long as the code changes no file or global container, and uses no process or socket.
	// Default: the attribute `branching` of the class, or `copy` if the class has a method `__deepcopy__`.
	Branching string `yaml:"branching" resume:"free"`
	// Ignore is a regular expression for text that may differ when the same actions are replayed, such as
	// paths and times. A branch fails if other text differs. Default: no text.
	Ignore string `yaml:"ignore" resume:"free"`
	// Limits sets the limits for the tool calls of a turn and of a rollout. The default of `call_time` is python.limit.
	Limits env.Limits `yaml:"limits"`
}

// Validate reports every problem at once.
func (c EnvConfig) Validate() error {
	errs := []error{validThreads(c.Threads), c.Limits.Validate()}
	if c.Branching != "" && c.Branching != byCopy && c.Branching != byReplay {
		errs = append(errs, fmt.Errorf("branching: %q is neither copy nor replay", c.Branching))
	}
	if _, err := regexp.Compile(c.Ignore); err != nil {
		errs = append(errs, fmt.Errorf("ignore: %w", err))
	}
	if c.Convention != "" && c.Convention != "trl" && c.Convention != "gymnasium" {
		errs = append(errs, fmt.Errorf("convention: %q is neither trl nor gymnasium", c.Convention))
	}
	if !slices.Contains([]string{"", env.TextAnswer, env.TextReply, env.TextPromptAndReply}, c.Text) {
		errs = append(errs, fmt.Errorf("text: %q is not answer, reply or prompt_and_reply", c.Text))
	}
	if c.Path == "" {
		errs = append(errs, errors.New("path: is missing: name your Python file, such as env.py"))
	}
	if c.ResultBytes < 0 {
		errs = append(errs, fmt.Errorf("result_bytes: %d is less than 0", c.ResultBytes))
	}
	errs = append(errs, scoring.CheckOnError(c.OnError))
	return errors.Join(errs...)
}
