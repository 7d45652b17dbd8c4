package starts

import (
	"errors"
	"fmt"
	"regexp"

	"focus/internal/config/defaults"
)

// Config is the key tasks.start.
type Config struct {
	// Column has a conversation that solves the task, as a list of messages. Rollouts start after its
	// first turns, and earlier as the task gets solved. Prompts, environments and rewards do not get this
	// column. Default: none.
	Column string `yaml:"column"`
	// From is an earlier run or a file of `focus export`, in place of `column`. A task gets the best of its
	// successful rollouts, found by its id. Default: none.
	From string `yaml:"from" resume:"free"`
	// Own lets a task without a conversation start from its own first success, as long as fewer than the
	// share `pass` of a group succeed from the root. Default false.
	Own bool `yaml:"own,omitempty"`
	// Pass is the share of a group that must succeed for the start to move earlier. Default 0.625: 5 of 8.
	Pass float64 `yaml:"pass" default:"0.625"`
	// Step is by how many turns the start moves. It moves further while all rollouts succeed. Default: an
	// eighth of the conversation.
	Step int `yaml:"step"`
	// SolvedAbove is the reward above which a rollout or a conversation has succeeded. Default 0.5.
	SolvedAbove *float64 `yaml:"solved_above" default:"0.5"`
	// Ignore is a regular expression for text in which the observations may differ from those of the
	// conversation, such as times. Default: nothing may differ, except what `env.ignore` allows.
	Ignore string `yaml:"ignore"`
	// Root starts every rollout at the root, as evaluations do. The column stays hidden. Default false.
	Root bool `yaml:"root"`
}

// On reports whether rollouts can start after the root.
func (c Config) On() bool { return (c.Brings() || c.Own) && !c.Root }

// Brings reports whether conversations come from outside the run.
func (c Config) Brings() bool { return c.Column != "" || c.From != "" }

// passed counts the successes among rewards.
func (c Config) passed(rewards []float64) (n int) {
	above := c.Above()
	for _, reward := range rewards {
		if reward > above {
			n++
		}
	}
	return n
}

// passes reports whether the share Pass of a group has succeeded.
func (c Config) passes(rewards []float64) bool {
	// The margin is for rounding: 0.28 × 25 is a little more than 7 in floating point.
	return float64(c.passed(rewards)) >= defaults.Fill(c).Pass*float64(len(rewards))-1e-9
}

// Above returns SolvedAbove or its default.
func (c Config) Above() float64 { return *defaults.Fill(c).SolvedAbove }

// Ignored returns Ignore of a valid configuration, or nil.
func (c Config) Ignored() *regexp.Regexp {
	if c.Ignore == "" {
		return nil
	}
	return regexp.MustCompile(c.Ignore)
}

// Check reports every value that is not allowed.
func (c Config) Check() error {
	var errs []error
	if _, err := regexp.Compile(c.Ignore); err != nil {
		errs = append(errs, fmt.Errorf("tasks.start.ignore: %w", err))
	}
	if c.Column != "" && c.From != "" {
		errs = append(errs, errors.New("tasks.start: has both column and from: remove one"))
	}
	// Root alone is allowed, because it asks for no conversation.
	hasOtherKeys := c != Config{Root: c.Root}
	if !c.Brings() && !c.Own && hasOtherKeys {
		errs = append(errs, errors.New("tasks.start: say where the solved conversations are, with column, from or own"))
	}
	isShare := c.Pass >= 0 && c.Pass <= 1 // NaN is none
	if !isShare {
		errs = append(errs, fmt.Errorf("tasks.start.pass: %v must be a share from 0 to 1, such as 0.625 for 5 of 8", c.Pass))
	}
	if c.Step < 0 {
		errs = append(errs, fmt.Errorf("tasks.start.step: %d is less than 0", c.Step))
	}
	return errors.Join(errs...)
}
