package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"focus/agent"
	"focus/env/reply"
	"focus/env/reward"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/shaping"
	"focus/internal/batch/tally"
	"focus/internal/batch/wiring"
	"focus/internal/batch/wording"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/internal/resume/runseed"
	"focus/policy"
	"focus/search"
	"focus/search/credit"
)

// run is a job whose parts are probed, wired and checked. It has written nothing yet.
type run struct {
	job Job
	// parts are those of the job, with the default search and estimator.
	parts    wiring.Parts
	strategy search.Strategy
	// function is nil unless the search is a [search.Func].
	function  *wiring.FuncSearch
	estimator credit.Estimator
	foldRules *shaping.FoldRules

	agent agent.Config
	// model has the abilities of the policy after its probe.
	model    policy.Abilities
	source   engine.Source
	tasks    *feed
	warnings *notice.Channel
	adviser  *adviser.Adviser
	// algorithm, limits and parser describe the job for the warnings. parser is a name.
	algorithm adviser.Algorithm
	limits    adviser.Limits
	parser    string
	// flushAfter returns how long a written group may wait for the flush of the sink. It can be nil.
	flushAfter func() time.Duration
	// unbind ends the binding of the policy to the context of the run. It can be nil.
	unbind func()
}

// release gives back what the run has borrowed.
func (r *run) release() {
	r.tasks.handBackFirst()
	if r.unbind != nil {
		r.unbind()
	}
}

// open prepares a run. Unless it fails, the caller must call release.
func (j Job) open(ctx context.Context) (*run, error) {
	r := &run{job: j}
	r.parts = wiring.Parts{Agent: j.Agent, Search: j.Search, Credit: j.Credit, Rewards: j.Rewards, OnError: j.OnError, Value: j.Value}
	if err := j.validate(); err != nil {
		return nil, err
	}
	if err := r.parts.Validate(); err != nil {
		return nil, wiring.Reworded(err, func(text string) string {
			return wording.WithFieldsOf(text, j.Search, j.Credit.Method, j.Credit.Options)
		})
	}
	for _, step := range []func(context.Context) error{r.openWarnings, r.chooseAlgorithm, r.openEnv, r.openPolicy, r.openTasks, r.openPlayer, r.readBack, r.trySearch} {
		if err := step(ctx); err != nil {
			r.release()
			return nil, err
		}
	}
	r.adviser = &adviser.Adviser{
		Count: tally.TotalsFrom(tally.Tally{}), Warnings: r.warnings, Method: r.estimator.Method, Weighting: r.estimator.Options.Weighting,
		Sampling: r.agent.Sampling, Envs: map[string]adviser.Env{"": {RewardUnused: r.replacesEnvReward(), FindsAnswer: true}},
	}
	r.limits = r.describeLimits()
	r.warnOfJob()
	if err := r.gather(); err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

// validate reports the mistakes in the fields that only this kind of job has.
func (j Job) validate() error {
	var errs []error
	refuse := func(wrong bool, text string) {
		if wrong {
			errs = append(errs, errors.New(text))
		}
	}
	refuse(j.Agent.Policy == nil, "Agent.Policy: is missing; tinylm.NewPolicy and server.Open make one")
	scoresItself := slices.ContainsFunc(j.Rewards, func(r reward.Reward) bool { return !r.IsOutcome })
	refuse(j.Agent.Env == nil && !scoresItself, "Agent.Env: is missing; give an environment, or Rewards that score single replies")
	refuse(j.Count < 0, "Count: is less than 0")
	refuse(j.Concurrency < 0, "Concurrency: is less than 0")
	refuse(j.Count != 0 && j.Tasks != nil || j.Feed != nil && (j.Count != 0 || j.Tasks != nil), "set only one of Count, Tasks and Feed")
	refuse(j.Tasks != nil && len(j.Tasks) == 0, "Tasks: is empty")
	refuse(j.Resume && j.Feed != nil, "Resume: would delete groups that the Feed has heard are stored. Give Run a new folder, and set Reuse to the old one")
	return errors.Join(errs...)
}

func (r *run) openWarnings(ctx context.Context) error {
	rules := notice.Rules{}
	for _, code := range r.job.IgnoreWarnings {
		rules[code] = notice.Ignore
	}
	r.warnings = notice.New(rules)
	r.warnings.ShowWith(func(w notice.Warning) { r.say(ctx, "warning ["+w.Code.Name+"]: "+w.Text) })
	return rules.Validate()
}

func (r *run) say(ctx context.Context, line string) {
	_, _ = fmt.Fprintln(cmp.Or[io.Writer](r.job.Log, os.Stderr), forUser(ctx, line)) // the job goes on if nobody reads it
}

func (r *run) chooseAlgorithm(context.Context) (err error) {
	p := &r.parts
	if p.Search == nil {
		p.Search = search.Group{Size: 8}
	}
	r.strategy, r.function, err = wiring.AdoptFunc(p.Search.Strategy(), r.warnings)
	if err != nil {
		return err
	}
	if p.Credit.Method == nil {
		p.Credit.Method = wiring.MethodNamed(cmp.Or(r.strategy.Credit, wiring.DefaultCredit))
	}
	if p.Credit.Method == nil {
		return fmt.Errorf("Job.Credit: is missing, and the search names %q, which is no method of package credit", r.strategy.Credit)
	}
	r.estimator, r.foldRules = wiring.Complete(p.Credit)
	compares := slices.IndexFunc(p.Rewards, func(one reward.Reward) bool { return one.Compares })
	if r.function != nil && r.function.ReadsRewards() && compares >= 0 {
		return fmt.Errorf("search: it has ReadsRewards, so each rollout is scored alone, but the reward %s compares the rollouts of a task", p.Rewards[compares].Name)
	}
	return nil
}

// openEnv probes the environment, and gives the agent the limits that it and the rewards ask for.
func (r *run) openEnv(ctx context.Context) error {
	a := &r.agent
	*a = r.parts.Agent
	r.source = engine.Source{Rewards: r.parts.EngineRewards(), Single: a.Env == nil, Manager: wiring.TraceOf(a.Context)}
	if r.source.Single {
		a.Env = reply.Env{}
	} else {
		r.parts.DescribeEnv(&r.source)
	}
	can := a.Env.Abilities()
	maxTokens := can.MaxTokens
	for _, one := range r.parts.Rewards {
		maxTokens = max(maxTokens, one.MaxTokens)
	}
	wiring.FillLimits(a, can.MaxSteps, maxTokens)
	if can.Probe != nil {
		if err := can.Probe(ctx); err != nil {
			return fmt.Errorf("probe the environment: %w", err)
		}
	}
	can = a.Env.Abilities()
	wiring.DescribeSource(&r.source, can)
	mayNameTurns := !namesNoMistake(a.Env) || slices.ContainsFunc(r.parts.Rewards, func(one reward.Reward) bool { return !one.NoMistakeTurn })
	switch {
	case can.Unscored && len(r.parts.Rewards) == 0:
		return errors.New("Job.Rewards: is missing, and the environment gives no rewards; reward.Func makes one of a function")
	case !mayNameTurns && (r.strategy.Rewinds() || r.estimator.Abilities().ReadsMistakes):
		return errors.New("the search or the estimator needs the turn of a mistake, and nothing in this job can name one. " +
			"Let a reward put mistake_turn into Score.Extra, and leave its NoMistakeTurn false")
	}
	return nil
}

// replacesEnvReward reports whether the job has rewards, and none of them reads that of the environment.
func (r *run) replacesEnvReward() bool {
	return r.source.Judged() && !slices.ContainsFunc(r.parts.Rewards, func(one reward.Reward) bool { return one.ReadsEnv })
}

func (r *run) openPolicy(ctx context.Context) error {
	can := r.agent.Policy.Abilities()
	if can.Bind != nil {
		r.unbind = can.Bind(ctx)
	}
	if can.Probe != nil {
		if err := can.Probe(ctx); err != nil {
			return fmt.Errorf("probe the policy: %w", err)
		}
	}
	r.model = r.agent.Policy.Abilities()
	if r.model.Text == nil && len(r.parts.Rewards) > 0 {
		return errors.New("this policy cannot be used with rewards: its abilities have no function Text")
	}
	return nil
}

// openPlayer builds the agent loop, and tries it on the first task without asking for a reply.
func (r *run) openPlayer(ctx context.Context) error {
	a := &r.agent
	// Some environments know how they can branch only after they have seen a task.
	if err := wiring.CheckFit(r.strategy, a.Env, a.Context, r.parts.Value != nil); err != nil {
		return wiring.Under("search", err)
	}
	a.UniqueCallIDs = true
	a.BranchPoints = wiring.BranchPoints(r.strategy, a.Context)
	a.RowTools = wiring.ShowsRowTools(a.Env.Abilities(), r.tasks.hasTools)
	a.Sampling = wiring.Sampling(a.Sampling)
	a.Arrays = wiring.Arrays(a.Arrays, a.Sampling)
	if line := wiring.FallBackToText(*a); line != "" {
		r.say(ctx, line)
	}
	if err := wiring.OfferPictures(ctx, a.Env, r.model); err != nil {
		return wiring.Under("env", err)
	}
	loop, err := wiring.NewLoop(*a)
	if err != nil {
		return err
	}
	r.source.Player = loop
	r.parser = loop.Abilities().Parser
	sp := a.Sampling
	sp.Arrays = a.Arrays
	if err := wiring.CheckArrays(ctx, r.model, sp); err != nil {
		return wiring.Under("policy", err)
	}
	if err := wiring.CheckFoldSampling(ctx, r.model, *a); err != nil {
		return wiring.Under("context", err)
	}
	return wiring.Rehearsal{
		Player: loop, Manager: a.Context, Task: r.tasks.first,
		OfManager: func(err error) error { return wiring.Under("context", err) },
		OfPolicy:  func(err error) error { return wiring.Under("policy", err) },
	}.Run(ctx)
}

// trySearch checks the search on made-up turns, and fixes the weight of each tree's root.
func (r *run) trySearch(ctx context.Context) error {
	trial := wiring.Trial{
		Strategy: r.strategy, IsOneFunction: r.function != nil, Source: &r.source, First: r.tasks.first,
		HasValues: r.parts.Value != nil, ForksOnlyAtRoot: wiring.ForksOnlyAtRoot(r.strategy, r.agent.Context, r.hasOneReply()),
	}
	err := cmp.Or(trial.CheckBudget(), wiring.CheckScorable(r.strategy, r.model, r.agent.Sampling))
	if err == nil && r.function != nil {
		_, err = trial.Rehearse(ctx, r.model, r.estimator.Estimate, r.judgeRehearsal)
	}
	if err != nil {
		return wiring.Under("search", err)
	}
	r.source.RootWeight = trial.RootWeight(ctx)
	return nil
}

// judgeRehearsal returns the error of a search function on made-up turns, unless these may have caused it.
func (r *run) judgeRehearsal(err error) error {
	if _, isDoubtful := errors.AsType[wiring.DryRunError](err); isDoubtful {
		r.warnings.Warn(notice.RehearsalFailed, fmt.Sprintf("the search has failed on made-up turns, with %.300q. A task in which that happens is not trained", err))
		return nil
	}
	return wiring.Under("in the check at the start, with made-up turns", err)
}

// config returns the configuration of the engine.
func (r *run) config(log *replies.Log) engine.Config {
	concurrency := cmp.Or(r.job.Concurrency, wiring.DefaultConcurrency)
	c := engine.Config{
		Seed:           runseed.Of(r.agent.Seed),
		Sources:        map[string]*engine.Source{"": &r.source},
		Strategy:       r.strategy,
		Estimator:      engine.EstimatorOf(r.estimator, r.foldRules),
		Policy:         r.agent.Policy,
		Bind:           r.model.Bind,
		Log:            log,
		Concurrency:    concurrency,
		LimitsSessions: r.job.Concurrency != 0,
		Retries:        cmp.Or(r.job.Retries, wiring.DefaultRetries),
		GiveUp:         engine.GiveUp{After: 2 * concurrency, IsDefault: true},
		OutageWait:     &blame.OutageWait{Limit: wiring.DefaultOutageWait},
		Observer:       r.adviser,
		FlushAfter:     r.flushAfter,
	}
	if r.parts.Value != nil {
		c.Values = wiring.Values(r.parts.Value)
	}
	return c
}
