package terminal

import (
	"errors"
	"fmt"
	"path"
	"time"

	"focus/internal/config/defaults"
	"focus/internal/sandbox"
)

// Name is the name of this environment in a job file.
const Name = "terminal"

// Config has the keys of the environment.
type Config struct {
	// Image is the image of tasks that name none, such as python:3.12. Default: the system folders of this
	// machine and the job's Python, read-only.
	Image string `yaml:"image"`
	// Edit adds the tool edit, which writes a file or replaces a text in it. Default false.
	Edit bool `yaml:"edit"`
	// View adds the tool view, which shows an image file. The model must take images. Default false.
	View bool `yaml:"view"`
	// Fenced says whether the model writes its commands in fenced blocks, and gets no tools. With false, only
	// tool calls run. Default: it gets tools if its calls can be read, and blocks run until its first call.
	Fenced *bool `yaml:"fenced"`
	// Keep has the absolute paths that reach the tests, such as [/app]. With [/] they run among all files and
	// processes of the model. Default: they do that too, and a test runner that the model has changed is put back.
	Keep []string `yaml:"keep"`
	// RewardKey names the number that is the reward if a task's reward.json has several, such as accuracy. With
	// mean it is their mean. Default: the number named reward, and a task without one is refused.
	RewardKey string `yaml:"reward_key"`
	// AllowHacks gives a reward hack the reward of the task's own harness, for comparing with a leaderboard. The
	// hack is still named and counted. Default false.
	AllowHacks bool `yaml:"allow_hacks"`
	// Parallel is how many sandboxes work at once: on a setup, a command or tests. The others wait, which
	// does not count as their time. Default: 4 for each core of the container, and at least 16, or 8 with one
	// core; but at most one for each 256 MB of its memory.
	// With sandbox.harbor it is how many rollouts have a sandbox at once, by default 32.
	Parallel int `yaml:"parallel" resume:"free"`
	// Limits sets the limits for the commands of a rollout.
	Limits Limits `yaml:"limits"`
}

// Limits has the keys of [env.Limits] that apply to a shell.
type Limits struct {
	// CallTime is the time limit of one command, as on an idle machine with the task's cores, or else with 4.
	// Sleeping counts, and waiting for a CPU does not. Default 10m.
	CallTime time.Duration `yaml:"call_time" default:"10m"`
	// EpisodeTime is the time limit of all commands of a rollout together. Then the tests score it.
	// Default: that of the task, or none.
	EpisodeTime time.Duration `yaml:"episode_time"`
	// ResultBytes is how much the model sees of a command's output, half from its start and half from its
	// end. Default 10,000.
	ResultBytes int `yaml:"result_bytes" default:"10000"`
	// RoundCalls is how many commands the model may run until the context is folded. It needs the trigger
	// state_counter. Default: no limit.
	RoundCalls int `yaml:"round_calls"`
}

const (
	maxResult = 16 << 20
	maxTime   = 1000 * time.Hour
)

// Validate reports every problem of the keys.
func (c Config) Validate() error {
	var errs []error
	l := c.Limits
	if c.Edit && c.Fenced != nil && *c.Fenced {
		errs = append(errs, errors.New("edit: is a tool, and with fenced: true the model gets none: remove one of the two keys"))
	}
	if c.View && c.Fenced != nil && *c.Fenced {
		errs = append(errs, errors.New("view: is a tool, and with fenced: true the model gets none: remove one of the two keys"))
	}
	if c.Parallel < 0 {
		errs = append(errs, fmt.Errorf("parallel: %d is less than 0", c.Parallel))
	}
	if l.CallTime != 0 && (l.CallTime < 100*time.Millisecond || l.CallTime > maxTime) {
		errs = append(errs, fmt.Errorf("limits.call_time: %s is not from 100ms to 1000h", l.CallTime))
	}
	if l.EpisodeTime < 0 {
		errs = append(errs, fmt.Errorf("limits.episode_time: %s is less than 0", l.EpisodeTime))
	}
	if l.ResultBytes != 0 && (l.ResultBytes < 16 || l.ResultBytes > maxResult) {
		errs = append(errs, fmt.Errorf("limits.result_bytes: %d is not from 16 to %d", l.ResultBytes, maxResult))
	}
	if l.RoundCalls < 0 {
		errs = append(errs, fmt.Errorf("limits.round_calls: %d is less than 0", l.RoundCalls))
	}
	for _, kept := range c.Keep {
		if !path.IsAbs(kept) {
			errs = append(errs, fmt.Errorf("keep: %q is no absolute path, such as /app", kept))
		}
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	if c.Parallel == 0 {
		// Many commands mostly wait, so a machine with few cores runs more than 4 sandboxes per core.
		cores := sandbox.Cores()
		c.Parallel = sandbox.Fitting(max(4*cores, min(16, 8*cores)))
	}
	c.Limits = defaults.Fill(c.Limits)
	return c
}
