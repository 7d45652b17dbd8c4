package job

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"focus/internal/config"
)

// Mixed is one source of a mixture.
type Mixed struct {
	// Name of the source in training sequences and reports. Required.
	Name string `yaml:"name"`
	// Weight is its share of the groups, relative to the other weights. Give one to all sources or to
	// none. Default: the number of its tasks, so that every task is run.
	Weight *float64 `yaml:"weight"`
	// Tasks of this source. A key that is not set comes from the job's `tasks`, except `count`.
	Tasks config.Overlay[Tasks] `yaml:"tasks"`
	// Env is the environment of this source. Default: that of the job.
	Env config.Section `yaml:"env"`
	// Reward scores the rollouts of this source. With `[]` the environment does. Default: that of the job.
	Reward []config.Section `yaml:"reward"`
	// Context is the context manager of this source, or a list of them. With `[]` it has none. Default: that of the job.
	Context []config.Section `yaml:"context"`
	// Player runs the rollouts of this source. Default: that of the job.
	Player config.Section `yaml:"player"`
	// Teacher scores the tokens of this source. Default: that of the job.
	Teacher config.Section `yaml:"teacher" null:"absent"`
	// Agent limits the rollouts of this source. A key that is not set comes from the job's `agent`.
	Agent config.Overlay[Agent] `yaml:"agent"`
}

// Sources returns a plan for each source of the mixture, in which the keys of that source replace the keys of the job.
// A job without a mixture is its own only source.
func (p *Plan) Sources() []*Plan {
	if len(p.Config.Mix) == 0 {
		return []*Plan{p}
	}
	var out []*Plan
	for _, m := range p.Config.Mix {
		one := *p
		c := &one.Config
		one.Source = m.Name
		c.Mix = nil
		c.Tasks.Count = 0 // tasks.count of the job counts the tasks of all sources together
		c.Tasks = m.Tasks.Over(c.Tasks)
		c.Agent = m.Agent.Over(c.Agent)
		// An evaluation sets tasks.start.root once, and it must hold for a source with its own tasks.start too.
		c.Tasks.Start.Root = c.Tasks.Start.Root || p.Config.Tasks.Start.Root
		c.Env = cmp.Or(m.Env, c.Env)
		c.Player = cmp.Or(m.Player, c.Player)
		c.Teacher = cmp.Or(m.Teacher, c.Teacher)
		// `reward: []` is not nil: it removes the rewards of the job, so the environment scores this source.
		if m.Reward != nil {
			c.Reward = m.Reward
		}
		if m.Context != nil {
			c.Context = m.Context
		}
		one.fill()
		out = append(out, &one)
	}
	return out
}

// withSourceName puts the name of the plan's source in front of an error. Without a mixture, the error stays as it is.
func (p *Plan) withSourceName(err error) error {
	if err == nil || p.Source == "" {
		return err
	}
	return fmt.Errorf("source %s: %w", p.Source, err)
}

// checkMix reports each source of a mixture whose name or weight is not allowed.
func checkMix(mix []Mixed) error {
	var errs []error
	for i, m := range mix {
		if m.Name == "" {
			errs = append(errs, fmt.Errorf("mix[%d].name: is missing: each source needs one, such as `name: gsm8k`", i))
		}
		if strings.ContainsFunc(m.Name, unicode.IsControl) {
			errs = append(errs, fmt.Errorf("mix[%d].name: has a control character", i))
		}
		taken := slices.ContainsFunc(mix[:i], func(earlier Mixed) bool { return earlier.Name == m.Name })
		if taken && m.Name != "" {
			errs = append(errs, fmt.Errorf("mix[%d].name: %q is the name of an earlier source too", i, m.Name))
		}
		if m.Weight != nil && *m.Weight <= 0 {
			errs = append(errs, fmt.Errorf("mix[%d].weight: must be above 0; to leave the source out, remove it", i))
		}
		if (m.Weight == nil) != (mix[0].Weight == nil) {
			errs = append(errs, fmt.Errorf("mix[%d].weight: give a weight to all sources or to none", i))
		}
	}
	return errors.Join(errs...)
}

func (p *Plan) hasEpochs() bool {
	return slices.ContainsFunc(p.Sources(), func(s *Plan) bool { return s.Config.Tasks.epochs() > 1 })
}
