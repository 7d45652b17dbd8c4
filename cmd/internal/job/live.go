package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"focus/cmd/internal/job/method"
	"focus/env/python"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/client/child"
	"focus/internal/config"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/rollout"
)

// Live is a job that is ready to run. It opens its parts in their order, connects them to the engine, and closes them.
type Live struct {
	Plan      *Plan
	Sources   Sources
	Schedule  *Schedule
	Algorithm *Algorithm
	Model     *OpenModel
	// Parser is the name of the parser. It is empty if the context manager has its own.
	Parser string
	// Claim is this process's right to write the run. It is nil before [Live.Run], and on a worker.
	Claim *rundir.Claim

	checker  sourceChecker
	advisor  advisor
	teachers teachers
	judge    mistakeJudge
	gateway  gatewayOnDemand
	store    runStore
	kept     keptWarnings
	closers  closers
	// opening is held while a source is opened for the first rows of a trainer.
	opening sync.Mutex

	python *python.Host
	// methods is the state that the user's context managers, searches, estimators and value models in Python share.
	methods *method.Job
	// sandboxes is the state that the sandboxes of all sources share.
	sandboxes sandbox.Job
	// readsErrorTexts says that a kind recognises outages by the text of an error, and so has called [OutagePatterns].
	readsErrorTexts bool
	// starved reports whether the process needs more cores than it has.
	starved func() bool
	// needsSplit reports whether env.split_groups would put an idle Python worker to use.
	needsSplit func() bool
	// newMeter returns a meter for the load of this machine.
	newMeter func() engine.Meter
}

// newLive returns a Live in which nothing is open yet, and the [Deps] with which the kinds of the job are built.
func (p *Plan) newLive(ctx context.Context) (*Live, Deps) {
	l := &Live{Plan: p, starved: starved, python: python.New(p.Config.Python)}
	l.Algorithm = &Algorithm{}
	l.Model = &OpenModel{borrowed: p.Policy != nil, driven: p.Driven()}
	l.checker = sourceChecker{plan: p, algorithm: l.Algorithm, model: l.Model}
	l.store = runStore{plan: p, model: l.Model}
	l.judge = mistakeJudge{closers: &l.closers}
	l.gateway = gatewayOnDemand{closers: &l.closers}
	l.newMeter = func() engine.Meter { return sandbox.NewMeter() }
	l.needsSplit = l.python.NeedsSplit
	l.python.Notice = p.progress()
	l.python.Warnings = p.Warnings
	l.python.SetNoText = true
	l.python.Staged = true
	l.python.Modules = method.ModuleTexts()
	l.python.Outages = p.Config.Outages
	l.closers.add(l.python.Close)
	l.python.Environ = p.pythonEnviron()
	if !p.hasWorkers() {
		l.python.Caller = p.Caller
	}
	if p.Trainer != "" {
		l.python.Trainer = []byte(p.Trainer)
		l.python.Version = func() rollout.PolicyVersion { return l.Model.Policy.Version() }
	}
	l.methods = &method.Job{Python: l.python, Seed: p.Config.Seed, Notice: p.progress(), Warnings: p.Warnings, Reuses: p.reused != nil, ReusesDecisions: p.reusesDecisions()}
	l.closers.add(l.methods.Close)
	p.Mode.prepare(l)
	l.sandboxes.Hide(p.file, p.Config.Output.Dir)
	l.sandboxes.Elsewhere = p.hasWorkers()
	l.python.LeftToWorkers = l.sandboxes.LeftToWorkers
	return l, Deps{
		Seed: p.Config.Seed, Run: p.RunID(), Python: l.python, Interpreter: p.Config.Python, Sandbox: p.Config.Sandbox,
		Sandboxes: &l.sandboxes, Context: ctx, Notice: p.progress(), Warnings: p.Warnings, Model: &l.Model.Files, live: l,
	}
}

// Open opens the environment and the policy, reads the tasks and probes the server. It writes
// nothing. Call Close at the end.
func (p *Plan) Open(ctx context.Context) (_ *Live, err error) {
	ctx = p.Hiding(ctx)
	l, d := p.newLive(ctx)
	c := p.Config
	defer func() {
		l.Gather() // a warning about how the rows were read can explain a refusal
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", p.file, err), l.Close())
		}
	}()
	if err := l.buildKinds(&d); err != nil {
		return nil, err
	}
	for _, s := range l.Sources {
		if err := l.openSource(ctx, s, d); err != nil {
			return nil, s.Plan.withSourceName(err)
		}
		if err := l.checker.fitSearchToRewards(s); err != nil {
			return nil, s.Plan.withSourceName(c.Search.Under(err))
		}
	}
	if err := l.judge.open(ctx, p, l.Sources, l.Algorithm); err != nil {
		return nil, err
	}
	l.Schedule, err = newSchedule(p, l.Sources, l.Algorithm)
	if err != nil {
		return nil, err
	}
	l.advisor = advisor{plan: p, sources: l.Sources, algorithm: l.Algorithm}
	l.Model.Policy = p.Policy
	if l.Model.Policy == nil {
		if err := l.openPolicy(ctx, d); err != nil {
			return nil, err
		}
	}
	l.Model.Can = l.Model.Policy.Abilities()
	l.teachers = teachers{plan: p, sources: l.Sources, student: l.Model, distill: l.Algorithm.Estimate.distill, closers: &l.closers}
	if err := l.teachers.open(ctx, d); err != nil {
		return nil, err
	}
	l.methods.Policy = l.Model.Policy
	l.python.Decode = l.Model.Can.Decode
	l.python.Text = l.Model.Can.Text
	if l.Algorithm.Values.Reads != nil {
		l.Algorithm.Values.Reads(l.Sources.prompt)
	}
	for _, s := range l.Sources {
		if err := s.openTemplate(l.Model.taskModel()); err != nil {
			return nil, s.Plan.withSourceName(err)
		}
		if err := s.refuseMisread(ctx, s.Tasks); err != nil {
			return nil, s.Plan.withSourceName(err)
		}
		if s.Tasks.Len() == 0 {
			continue // the player is built when a trainer has passed the first rows
		}
		if err := l.openPlayer(ctx, s, d); err != nil {
			return nil, s.Plan.withSourceName(err)
		}
	}
	if err := l.checkOutages(); err != nil {
		return nil, err
	}
	if err := l.Model.checkArrays(ctx, &p.Config); err != nil {
		return nil, err
	}
	if err := l.checkFoldSampling(ctx); err != nil {
		return nil, err
	}
	if err := l.python.StartWorkers(ctx, l.Schedule.mostRollouts()); err != nil {
		return nil, err
	}
	for _, s := range l.Sources {
		s.downloads.detach()
	}
	l.Sources.warnOfUnusedDownloads(p)
	l.Parser = cmp.Or(l.Parser, c.Parser.Kind)
	return l, c.Search.Under(wiring.CheckScorable(l.Algorithm.Strategy, l.Model.Can, c.Sampling.params()))
}

// buildKinds builds the parts of the job that use no file or server, and reports the problems of all of them. It notes
// in d whether the search branches in the middle of rollouts.
func (l *Live) buildKinds(d *Deps) error {
	errs := l.Algorithm.build(l.Plan, d, l.methods)
	l.closers.add(l.Algorithm.Values.Close)
	for _, one := range l.Plan.Sources() {
		errs = append(errs, l.addSource(one, *d))
	}
	return config.Join(errs...)
}

func (l *Live) openPolicy(ctx context.Context, d Deps) (err error) {
	p := l.Plan
	l.Model.Policy, err = build(p, &p.registry.Policies, d, p.Config.Policy)
	if err != nil {
		return err
	}
	l.closeLater(p.Config.Policy, l.Model.Policy.Abilities().Close)
	// The context length and the abilities of a server are only known after the probe.
	return p.Config.Policy.Under(p.Mode.probe(ctx, l))
}

// Close closes everything that the job has opened.
func (l *Live) Close() error { return l.closers.close() }

// engine returns the configuration with which the engine plays the job, given its log of replies and its adviser.
func (l *Live) engine(log *replies.Log, a *adviser.Adviser) engine.Config {
	run := l.Plan.Config.Run
	c := engine.Config{
		Seed:        l.Plan.seed(),
		Sources:     map[string]*engine.Source{},
		Strategy:    l.Algorithm.Strategy,
		Estimator:   l.Algorithm.estimator(l.Sources),
		Values:      l.Algorithm.values(log, l.Sources),
		Judge:       l.judge.client,
		JudgeKey:    l.judge.key,
		Policy:      l.Model.Policy,
		Bind:        l.Model.bind,
		Log:         log,
		Before:      earlierOf(a.Count.Tally()),
		Concurrency: run.Concurrency,
		Growth:      l.growth(),

		LimitsSessions: l.Plan.setsConcurrency,
		Retries:        run.Retries,
		GiveUp:         engine.GiveUp{After: run.GiveUpAfter, IsDefault: !l.Plan.setsGiveUp},
		Drain:          run.Drain,
		OutageWait:     &blame.OutageWait{Limit: run.OutageWait},
		Starved:        l.starved,
		Observer:       a,
		Verify:         l.verify,
	}
	if l.Plan.Caller != nil {
		c.IsCallerStopped = func() bool { return child.IsStopped(os.Getppid()) }
	}
	for _, s := range l.Sources {
		c.Sources[s.Plan.Source] = &s.Source
	}
	return c
}
