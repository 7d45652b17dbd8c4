package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/gateway"
	"focus/cmd/internal/run/method"
	"focus/cmd/internal/run/rewind"
	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
	"focus/dataset"
	"focus/env/python"
	"focus/internal/blame"
	"focus/internal/config"
	"focus/internal/replies"
	"focus/internal/sandbox"
	"focus/policy"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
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
	// inTurns says that the sources take turns, whatever their weights are.
	inTurns bool
	// hasHindsight is the result of [Live.choosesWithHindsight] before the run. A trainer can open sources during it.
	hasHindsight bool
	// methods is what the user's methods in Python share.
	methods *method.Job
	// readsErrorTexts says that a kind has asked for [OutagePatterns].
	readsErrorTexts bool
	// gateway is nil unless a program plays.
	gateway *gateway.Gateway
	// judge is nil unless a model names mistakes.
	judge    *rewind.Judge
	judgeKey string
	// closers are called at the end, the last one first.
	closers []func() error
	// predecessors has the folders of those predecessors of the plan whose replies fit the job.
	predecessors []string
	// valueID names the value model with its keys.
	valueID string
	// disk is the file system of the rows and the log. Default: that of the operating system.
	disk dataset.FS
	// starved reports whether the process needs more cores than it has.
	starved func() bool
	// newMeter returns what reads the machine.
	newMeter func() engine.Meter
	// sandboxes is what the hosts of all sources share.
	sandboxes sandbox.Job
	// model is what the policy has opened.
	model Model
	kept  keptWarnings
	// teachers and the folders of those that are not the policy are by their keys in the job.
	teachers      map[string]rundir.Teacher
	teacherModels map[string]Model
}

// newLive returns the job with nothing opened yet, and what its kinds are built with.
func (p *Plan) newLive(ctx context.Context) (*Live, Deps) {
	l := &Live{Plan: p, starved: starved, python: python.New(p.Config.Python)}
	l.newMeter = func() engine.Meter { return sandbox.NewMeter() }
	l.python.Notice = p.notices()
	l.python.SetNoText = true
	l.python.Staged = true
	l.python.Legacy = p.Legacy()
	l.python.Modules = method.ModuleTexts()
	l.python.Outages = p.Config.Outages
	l.closers = []func() error{l.python.Close}
	l.python.Environ = p.pythonEnviron()
	if !p.hasWorkers() {
		l.python.Caller = p.Caller
	}
	if p.Trainer != "" {
		l.python.Trainer = []byte(p.Trainer)
		l.python.Version = func() rollout.PolicyVersion { return l.Policy.Version() }
	}
	l.methods = &method.Job{Python: l.python, Seed: p.Config.Seed, Notice: p.notices(), Reuses: p.reused != nil, ReusesDecisions: p.reusesDecisions()}
	l.closers = append(l.closers, l.methods.Close)
	l.methods.Legacy = p.Legacy()
	p.Mode.prepare(l)
	l.sandboxes.Hide(p.file, p.Config.Output.Dir)
	l.sandboxes.Elsewhere = p.hasWorkers()
	l.python.LeftToWorkers = l.sandboxes.LeftToWorkers
	return l, Deps{
		Seed: p.Config.Seed, Run: p.RunID(), Python: l.python, Interpreter: p.Config.Python, Sandbox: p.Config.Sandbox,
		Sandboxes: &l.sandboxes, Context: ctx, Notice: p.notices(), Model: &l.model, live: l,
	}
}

// Open opens the environment and the policy, reads the tasks and probes the server. It writes
// nothing. Call Close at the end.
func (p *Plan) Open(ctx context.Context) (_ *Live, err error) {
	ctx = p.Hiding(ctx)
	l, d := p.newLive(ctx)
	c := p.Config
	defer func() {
		l.Gather() // a guess about the rows can be the cause of a refusal
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", p.file, err), l.Close())
		}
	}()
	if err := l.buildKinds(&d); err != nil {
		return nil, err
	}
	for _, s := range l.Sources {
		if err := l.openSource(ctx, s, d); err != nil {
			return nil, s.Plan.named(err)
		}
		if err := l.fitSearchToRewards(s); err != nil {
			return nil, s.Plan.named(c.Search.Under(err))
		}
	}
	if err := l.openMistakes(ctx); err != nil {
		return nil, err
	}
	l.Planned, err = l.planned()
	if err != nil {
		return nil, err
	}
	l.Policy = p.Policy
	if l.Policy == nil {
		if err := l.openPolicy(ctx, d); err != nil {
			return nil, err
		}
	}
	l.Can = l.Policy.Abilities()
	if err := l.openTeachers(ctx, d); err != nil {
		return nil, err
	}
	l.methods.Policy = l.Policy
	l.python.Decode = l.Can.Decode
	l.python.Text = l.Can.Text
	if l.Values.Reads != nil {
		l.Values.Reads(l.prompt)
	}
	for _, s := range l.Sources {
		if err := s.openTemplate(l.taskModel()); err != nil {
			return nil, s.Plan.named(err)
		}
		if s.Tasks.Len() == 0 {
			continue // its first rows will say what the player needs
		}
		if err := l.openPlayer(ctx, s, d); err != nil {
			return nil, s.Plan.named(err)
		}
	}
	if err := l.checkOutages(); err != nil {
		return nil, err
	}
	if err := l.checkArrays(ctx); err != nil {
		return nil, err
	}
	if err := l.python.StartWorkers(ctx, l.mostRollouts()); err != nil {
		return nil, err
	}
	for _, s := range l.Sources {
		s.downloads.detach()
	}
	l.warnOfUnusedDownloads()
	l.Parser = cmp.Or(l.Parser, c.Parser.Kind)
	return l, c.Search.Under(scorable(l.Strategy, l.Can, c.Sampling.params()))
}

// buildKinds builds the parts that use no file or server, and reports the problems of all of them. It notes
// in d whether the search branches.
func (l *Live) buildKinds(d *Deps) error {
	c, r := l.Plan.Config, l.Plan.registry
	var errSearch, errCredit, errValue error
	l.Strategy, errSearch = r.Strategies.Build(*d, c.Search)
	if errSearch == nil {
		l.Strategy, errSearch = l.methods.AdoptFunc(l.Strategy)
	}
	d.Branches = l.Strategy.Inner()
	l.Estimate, errCredit = r.Estimators.Build(*d, c.Credit)
	if c.Value.Given() {
		l.Values, errValue = r.Values.Build(*d, c.Value)
		keys, err := r.Values.JSON(c.Value)
		l.valueID = c.Value.Kind + string(keys)
		errValue = cmp.Or(errValue, err)
	}
	l.closers = append(l.closers, l.Values.Close)
	errs := []error{errSearch, errCredit, errValue}
	for _, one := range l.Plan.Sources() {
		errs = append(errs, l.addSource(one, *d))
	}
	return config.Join(errs...)
}

func (l *Live) openPolicy(ctx context.Context, d Deps) (err error) {
	p := l.Plan
	l.Policy, err = p.registry.Policies.Build(d, p.Config.Policy)
	if err != nil {
		return err
	}
	l.closeAtEnd(&p.registry.Policies, p.Config.Policy, l.Policy.Abilities().Close)
	// The window and the abilities of a server are only known after the probe.
	return p.Config.Policy.Under(p.Mode.probe(ctx, l))
}

// SourceOf returns the source of a task of this job.
func (l *Live) SourceOf(t rollout.Task) *Source {
	return l.Sources[slices.IndexFunc(l.Sources, func(s *Source) bool { return s.Plan.Source == t.Source })]
}

// sourcePlans returns the plans of the opened sources.
func (l *Live) sourcePlans() []*Plan {
	plans := make([]*Plan, len(l.Sources))
	for i, s := range l.Sources {
		plans[i] = s.Plan
	}
	return plans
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
		Seed:        l.Plan.seed(),
		Sources:     map[string]*engine.Source{},
		Strategy:    l.Strategy,
		Credit:      l.credit(),
		Values:      l.values(log),
		Fold:        l.Estimate.Fold,
		DropBy:      cmp.Or(l.Estimate.Options, &credit.Options{}).DropBy,
		Judge:       l.judge,
		JudgeKey:    l.judgeKey,
		Policy:      l.Policy,
		Sampling:    l.Plan.Sampling(),
		Bind:        l.bind,
		Log:         log,
		Count:       count,
		Concurrency: run.Concurrency,
		Growth:      l.growth(),

		LimitsSessions: l.Plan.setsConcurrency,
		Retries:        run.Retries,
		GiveUp:         engine.GiveUp{After: run.GiveUpAfter, IsDefault: !l.Plan.setsGiveUp},
		Drain:          run.Drain,
		OutageWait:     &blame.OutageWait{Limit: run.OutageWait},
		FlushAfter:     func() time.Duration { return 0 },
		Starved:        l.starved,
		Warnings:       l.Plan.Warnings,
		OnlyDistill:    l.Estimate.distill.Only,
		Verify:         l.methods.Verify,

		ComparesHints:    method.ComparesHints(l.Estimate.Method),
		CreditsMistakes:  l.Estimate.readsMistakes(),
		UnscoredKeepLoss: l.Plan.Legacy().UnscoredKeepLoss,
	}
	for _, s := range l.Sources {
		s.Sandboxed = s.Env.Abilities().Terminal != nil
		c.Sources[s.Plan.Source] = &s.Source
	}
	return c
}
