package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/dataset"
	"focus/env/python"
	"focus/internal/base/blame"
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
	Plan    *Plan
	Sources []*Source
	// Planned is the number of tasks that the job plays, in all epochs.
	Planned  int
	Strategy search.Strategy
	Estimate Estimator
	Values   ValueModel
	Policy   policy.Policy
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
	// starved reports whether the process needs more cores than it has.
	starved func() bool
	// model, sent and found are what workers get.
	model Model
	sent  []string
	found python.Machine
}

// newLive returns the job with nothing opened yet, and what its kinds are built with.
func (p *Plan) newLive(ctx context.Context) (*Live, Deps) {
	l := &Live{Plan: p, starved: starved, python: python.New(p.Config.Python), model: Model{Folder: p.model}}
	l.python.Notice, l.closers = p.Notice, []func() error{l.python.Close}
	if p.assigned != nil {
		l.python.StandIn(p.assigned.Machine, p.mirror)
	}
	return l, Deps{Seed: p.Config.Seed, Run: p.RunID(), Python: l.python, Context: ctx, Notice: p.Notice, Model: &l.model}
}

// Open opens the environment and the policy, reads the tasks and probes the server. It writes
// nothing. Call Close at the end.
func (p *Plan) Open(ctx context.Context) (_ *Live, err error) {
	ctx = p.hiding(ctx)
	l, d := p.newLive(ctx)
	c, r := p.Config, p.registry
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", p.file, err), l.Close())
		}
	}()
	var errSearch, errCredit, errValue error
	l.Strategy, errSearch = r.Strategies.Build(d, c.Search)
	d.Branches = l.Strategy.Inner()
	l.Estimate, errCredit = r.Estimators.Build(d, c.Credit)
	if c.Value.Given() {
		l.Values, errValue = r.Values.Build(d, c.Value)
		keys, err := r.Values.JSON(c.Value)
		l.valueID, errValue = c.Value.Kind+string(keys), cmp.Or(errValue, err)
	}
	l.closers = append(l.closers, l.Values.Close)
	errs := []error{errSearch, errCredit, errValue}
	for _, one := range p.Sources() {
		errs = append(errs, l.addSource(one, d))
	}
	if err := config.Join(errs...); err != nil {
		return nil, err
	}
	for _, s := range l.Sources {
		if err := l.openSource(ctx, s, d); err != nil {
			return nil, s.Plan.named(err)
		}
	}
	if l.Planned, err = l.planned(); err != nil {
		return nil, err
	}
	if l.Policy = p.Policy; l.Policy == nil {
		if err := l.openPolicy(ctx, d); err != nil {
			return nil, err
		}
	}
	l.Can = l.Policy.Abilities()
	l.python.Decode = l.Can.Decode
	if l.Values.Reads != nil {
		l.Values.Reads(l.prompt)
	}
	for _, s := range l.Sources {
		if s.Tasks.Len() == 0 {
			continue // its first rows will say what the player needs
		}
		if err := l.openPlayer(ctx, s, d); err != nil {
			return nil, s.Plan.named(err)
		}
	}
	l.Parser = cmp.Or(l.Parser, c.Parser.Kind)
	return l, c.Search.Under(scorable(l.Strategy, l.Can, c.Sampling.params()))
}

func (l *Live) openPolicy(ctx context.Context, d Deps) (err error) {
	p := l.Plan
	if l.Policy, err = p.registry.Policies.Build(d, p.Config.Policy); err != nil {
		return err
	}
	l.closers = append(l.closers, l.Policy.Abilities().Close)
	if a := p.assigned; a != nil && a.Absent != nil {
		l.Policy, err = a.withoutServer(l.Policy)
		return err
	}
	// The window and the abilities of a server are only known after the probe.
	return p.Config.Policy.Under(p.reused.open(ctx, l, d.Notice))
}

// SourceOf returns the source of a task of this job.
func (l *Live) SourceOf(t rollout.Task) *Source {
	return l.Sources[slices.IndexFunc(l.Sources, func(s *Source) bool { return s.Plan.Source == t.Source })]
}

// prompt returns the next prompt of a rollout.
func (l *Live) prompt(s rollout.State) (rollout.Tokens, error) {
	p, err := l.SourceOf(s.Task).Player.Abilities().Next(s)
	return p.Tokens, err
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
		Seed: l.Plan.seed(), Sources: map[string]*engine.Source{},
		Strategy: l.Strategy, Estimate: l.Estimate.Estimate, Fold: l.Estimate.Fold, Policy: l.Policy, Log: log, Count: count,
		Concurrency: run.Concurrency, Retries: run.Retries, GiveUpAfter: run.GiveUpAfter, Drain: run.Drain,
		Patience: &blame.Patience{Limit: run.OutageWait}, FlushAfter: func() time.Duration { return 0 },
	}
	for _, s := range l.Sources {
		c.Sources[s.Plan.Source] = &s.Source
	}
	if l.Values.Values != nil {
		c.Values = log.Values(l.valueID, l.prompt, l.Values.Values)
	}
	return c
}
