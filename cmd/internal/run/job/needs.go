package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/env/reward"
	"focus/parser"
	"focus/rollout"
)

// needs are those abilities of a source's environment and rewards that decide its limits and how its
// rows are read. Some commands need them without opening the job.
type needs struct {
	// maxSteps and maxTokens are 0 if no kind has a default of its own.
	maxSteps, maxTokens int
	// terminal and code are the fields of [taskfile.Config].
	terminal, code bool
}

func needsOfEnv(can env.Abilities) needs {
	return needs{maxSteps: can.MaxSteps, maxTokens: can.MaxTokens, terminal: can.Terminal != nil}
}

func (n *needs) addReward(r reward.Reward) {
	// The largest limit wins, because a reply that is cut would lose the reward that needs it whole.
	n.maxTokens = max(n.maxTokens, r.MaxTokens)
	n.code = n.code || r.CodeTasks
}

// limit returns the section agent with the limits that a rollout gets.
func (n needs) limit(a Agent) Agent {
	a.MaxSteps = cmp.Or(a.MaxSteps, n.maxSteps, agent.DefaultMaxSteps)
	a.MaxTokens = cmp.Or(a.MaxTokens, n.maxTokens, agent.DefaultMaxTokens)
	return a
}

// needs returns the needs of a source. Unless the source is open, this builds its environment and the
// rewards of other modules, and closes them again. After an error, it returns what the other kinds say.
func (p *Plan) needs(ctx context.Context) (needs, error) {
	if p.opened != nil {
		return *p.opened, nil
	}
	can, err := p.envAbilities(ctx)
	n := needsOfEnv(can)
	errs := []error{err}
	l, d := p.newLive(ctx)
	d.Program = p.program()
	for _, section := range p.Config.Reward {
		if known := traitsOf(&p.registry.Rewards, section).Unopened; known != nil {
			n.addReward(*known)
			continue
		}
		r, err := p.registry.Rewards.Build(d, section)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		l.closers = append(l.closers, r.Close)
		n.addReward(r.Reward)
	}
	errs = append(errs, l.Close())
	return n, errors.Join(errs...)
}

// envAbilities returns what the environment of a source says before its probe. The environment is closed
// again, so the functions of the result must not be called.
func (p *Plan) envAbilities(ctx context.Context) (env.Abilities, error) {
	l, d := p.newLive(ctx)
	e, err := p.registry.Envs.Build(d, p.Config.Env)
	if err != nil {
		return env.Abilities{}, errors.Join(err, l.Close())
	}
	can := e.Abilities()
	l.closers = append(l.closers, can.Close)
	return can, l.Close()
}

// fallBackToText tells the environment if the tool calls of the model cannot be read.
func (s *Source) fallBackToText() {
	fallBack := s.Env.Abilities().WithoutToolCalls
	// Another player may read the replies in its own way.
	if fallBack == nil || !s.Plan.Config.usesLoop() || readsCalls(s.agent) {
		return
	}
	notice := fallBack()
	if notice != "" && s.Plan.Notice != nil {
		_, _ = fmt.Fprintln(s.Plan.Notice, notice) // a job needs no reader
	}
}

// readsCalls reports whether the agent loop finds tool calls in the replies of its policy.
func readsCalls(c agent.Config) bool {
	if m, ok := c.Context.(contexts.Defaulter); ok && m.Defaults().Action == rollout.ActionTokenChunk {
		return false
	}
	p, _, err := parser.Choose(c.Parser, c.Policy.Abilities().Template, true)
	return err == nil && slices.Contains(p.Abilities().Kinds, rollout.ActionToolCalls)
}
