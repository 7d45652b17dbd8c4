package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"focus/agent"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/python"
	"focus/internal/config"
	"focus/internal/engine"
	"focus/internal/replies"
	"focus/internal/tally"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// Live is a job that is ready to run.
type Live struct {
	Plan *Plan
	engine.Source
	Strategy search.Strategy
	Estimate Estimator
	Values   ValueModel
	Tasks    []rollout.Task
	// Policy and Env are used by the player.
	Policy policy.Policy
	Env    env.Env
	// Can has the abilities of the policy, after its server was probed.
	Can policy.Abilities
	// Parser is the name of the parser. It is empty if the context manager has its own.
	Parser string

	python *python.Host
	// closers are called at the end, the last one first.
	closers []func() error
	// valueID names the value model with its keys.
	valueID string
	// disk is the file system of the rows and the log. Default: that of the operating system.
	disk dataset.FS
}

// Open opens the environment and the policy, reads the tasks and probes the server. It writes
// nothing. Call Close at the end.
func (p *Plan) Open(ctx context.Context) (_ *Live, err error) {
	l := &Live{Plan: p, python: python.New(p.Config.Python)}
	l.python.Notice = p.Notice
	c, r, d := p.Config, p.registry, Deps{Seed: p.Config.Seed, Run: p.RunID(), Python: l.python, Context: ctx, Notice: p.Notice}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", p.file, err), l.Close())
		}
	}()
	var errEnv, errSearch, errCredit, errParser, errValue error
	l.Strategy, errSearch = r.Strategies.Build(d, c.Search)
	d.Branches = l.Strategy.Inner()
	l.Env, errEnv = r.Envs.Build(d, c.Env)
	l.Estimate, errCredit = r.Estimators.Build(d, c.Credit)
	manager, errContext := r.Managers.Build(d, c.Context)
	cfg := agent.Config{
		Env: l.Env, Context: manager, Sampling: c.Sampling.params(), Seed: c.Seed,
		MaxSteps: c.Agent.MaxSteps, MaxTokens: c.Agent.MaxTokens, MaxRolloutTokens: c.Agent.MaxRolloutTokens,
		FinalAnswer: c.Agent.FinalAnswer, FinalInstruction: c.Agent.FinalInstruction,
		MaxParseFailures: c.Agent.MaxParseFailures, GenerateTimeout: c.Agent.GenerateTimeout,
		BranchPoints: l.Strategy.BranchPoints,
	}
	if c.Parser.Given() {
		cfg.Parser, errParser = r.Parsers.Build(d, c.Parser)
	}
	if c.Value.Given() {
		l.Values, errValue = r.Values.Build(d, c.Value)
		keys, err := r.Values.JSON(c.Value)
		l.valueID, errValue = c.Value.Kind+string(keys), cmp.Or(errValue, err)
	}
	if l.closers = append(l.closers, l.python.Close, l.Values.Close); l.Env != nil {
		l.closers = append(l.closers, l.Env.Abilities().Close)
	}
	if err := config.Join(errEnv, errSearch, errCredit, errContext, errParser, errValue); err != nil {
		return nil, err
	}
	if probe := l.Env.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return nil, c.Env.Under(err)
		}
	}
	if err := p.openRewards(l, d); err != nil {
		return nil, err
	}
	if l.Tasks, err = p.tasks(ctx, l.Env); err != nil {
		return nil, err
	}
	// Some environments know how they can branch only after they have seen a task.
	if err := c.Search.Under(fits(l.Strategy, l.Env, manager, l.Values.Values != nil)); err != nil {
		return nil, err
	}
	for _, r := range l.Rewards {
		if r.Check != nil {
			if err := r.Check(l.Tasks); err != nil {
				return nil, fmt.Errorf("reward %s: %w", r.Name, err)
			}
		}
	}
	if l.Policy, err = r.Policies.Build(d, c.Policy); err != nil {
		return nil, err
	}
	l.closers = append(l.closers, l.Policy.Abilities().Close)
	// The window and the abilities of a server are only known after the probe.
	if err := p.reused.open(ctx, l, d.Notice); err != nil {
		return nil, c.Policy.Under(err)
	}
	l.Can, cfg.Policy = l.Policy.Abilities(), l.Policy
	if l.Can.Text == nil && len(l.Rewards) > 0 {
		return nil, c.Policy.Under(errors.New("this policy cannot be used with rewards: its abilities have no function Text"))
	}
	cfg.RowTools = l.Env.Abilities().RowTools && slices.ContainsFunc(l.Tasks, func(t rollout.Task) bool { return len(t.Tools) > 0 })
	player, err := newLoop(cfg)
	if err != nil {
		return nil, err
	}
	l.Player, l.Parser = player, cmp.Or(player.Dialect(), c.Parser.Kind)
	if err := c.Search.Under(errors.Join(l.affords(), scorable(l.Strategy, l.Can, player.Sampling()))); err != nil {
		return nil, err
	}
	if l.Values.Reads != nil {
		l.Values.Reads(l.prompt)
	}
	return l, l.rehearse(ctx, manager, player.Agent)
}

// openRewards opens the rewards of the job, and refuses a job that would have none.
func (p *Plan) openRewards(l *Live, d Deps) error {
	c := p.Config
	if len(c.Reward) == 0 {
		if l.Env.Abilities().Unscored {
			return fmt.Errorf("reward: is missing: the environment %s gives no rewards, so add one, for example `reward: score.py`", c.Env.Kind)
		}
		return nil
	}
	l.Single = c.Env.Kind == "reply"
	for _, s := range c.Reward {
		r, err := p.registry.Rewards.Build(d, s)
		if err != nil {
			return err
		}
		if r.Called != "" && d.Notice != nil {
			fmt.Fprintln(d.Notice, "reward", r.Called)
		}
		l.closers = append(l.closers, r.Close)
		if slices.ContainsFunc(l.Rewards, func(p Reward) bool { return p.Name == r.Name }) {
			return s.Under(fmt.Errorf("two rewards have the name %q: give one of them another name with the key `as`", r.Name))
		}
		l.Rewards = append(l.Rewards, r)
	}
	return nil
}

// prompt returns the next prompt of a rollout.
func (l *Live) prompt(s rollout.State) (rollout.Tokens, error) {
	p, err := l.Player.Abilities().Next(s)
	return p.Tokens, err
}

// rehearse renders the first prompt and the prompt of a fold, and asks the value model for one
// value. This finds a chat template or a server that does not work before the job starts. If the
// environment fails here, that is no error, because the job tries again.
func (l *Live) rehearse(ctx context.Context, manager contexts.Manager, a contexts.Agent) error {
	s, err := l.Player.Abilities().Start(ctx, l.Tasks[0], "rehearsal")
	c := l.Plan.Config
	if bad, ok := errors.AsType[*agent.SetupError](err); ok {
		return c.Context.Under(bad)
	}
	if err != nil {
		return nil
	}
	defer agent.Release(s)
	if _, err := l.prompt(s); err != nil {
		return c.Policy.Under(fmt.Errorf("render the first prompt: %w", err))
	}
	if m, ok := manager.(contexts.Rehearser); ok {
		if err := m.Rehearse(ctx, s, a); err != nil {
			return c.Context.Under(err)
		}
	}
	if l.Values.Try != nil {
		return c.Value.Under(l.Values.Try(ctx, s))
	}
	return nil
}

// Close closes everything that the job has opened.
func (l *Live) Close() (err error) {
	for _, end := range slices.Backward(l.closers) {
		if end != nil {
			err = errors.Join(err, end())
		}
	}
	return err
}

// engine returns what the engine needs to play the job with a log of replies.
func (l *Live) engine(log *replies.Log, count *tally.Totals) engine.Config {
	run := l.Plan.Config.Run
	c := engine.Config{
		Seed: engine.Seed(strconv.FormatInt(l.Plan.Config.Seed, 10)), Sources: map[string]*engine.Source{"": &l.Source},
		Strategy: l.Strategy, Estimate: l.Estimate.Estimate, Fold: l.Estimate.Fold, Policy: l.Policy, Log: log, Count: count,
		Concurrency: run.Concurrency, Retries: run.Retries, GiveUpAfter: run.GiveUpAfter, Drain: run.Drain,
		FlushAfter: func() time.Duration { return 0 },
	}
	if l.Values.Values != nil {
		c.Values = log.Values(l.valueID, l.prompt, l.Values.Values)
	}
	return c
}

// loop is the agent loop as a player.
type loop struct {
	*agent.Agent
	can env.Abilities
}

func newLoop(c agent.Config) (loop, error) {
	can := c.Env.Abilities()
	if can.PlayOnce {
		c.Env = replies.PlayOnce(c.Env)
	}
	a, err := agent.New(c)
	return loop{a, can}, err
}

func (p loop) Abilities() engine.Abilities {
	return engine.Abilities{Branching: p.can.Branching(), PlayOnce: p.can.PlayOnce, Parser: p.Dialect(), Tools: p.ToolsOf, Start: p.Start, Next: p.Next}
}
