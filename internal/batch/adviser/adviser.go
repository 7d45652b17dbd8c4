package adviser

import (
	"context"
	"time"

	"focus/internal/batch/events"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search/credit"
)

// Adviser is the [events.Observer] of one run. Only Count is required. No field may change after the run has started.
type Adviser struct {
	// Count has the counts for the summary. The adviser adds to those that it already has.
	Count *tally.Totals
	// Warnings takes the warnings for the user.
	Warnings *notice.Channel
	// Method and Weighting are those of the estimator, and Sampling has the sampling parameters of the job. They decide
	// what can bias a gradient.
	Method    credit.Method
	Weighting credit.Weighting
	Sampling  rollout.SamplingParams
	// Envs has what is known of the environment of each source, by the name of the source.
	Envs map[string]Env
	// NeedsSplit and AwaitsShared return the values of these fields of [tally.Moment].
	NeedsSplit, AwaitsShared func() bool
	// Sample is called again and again with what the run is doing, and with the time since the previous sample.
	Sample func(tally.Moment, time.Duration)

	sources     map[string]*source
	stopSamples func()
}

// Env says what the reward of an environment means to a job.
type Env struct {
	// RewardUnused says that the job has its own rewards, and that none of them reads the reward of the environment.
	RewardUnused bool
	// FindsAnswer says that a reward above 0 proves that the environment has read the replies rightly.
	FindsAnswer bool
}

// source has what the adviser keeps of a source between its groups.
type source struct {
	*events.Source
	env Env
	// firstValues has what each reward gave to its first groups; see [source.recordFirstValues].
	firstValues []watchedReward
}

// Observe implements [events.Observer].
func (a *Adviser) Observe(event events.OfRun) {
	switch e := event.(type) {
	case events.InFlight:
		a.Count.InFlight.Store(int64(e))
	case events.Warning:
		a.Warnings.Add(notice.Warning(e))
	case events.Unwritten:
		a.Count.Dropped.Add(1)
	case events.Started:
		a.sources = map[string]*source{}
		a.stopSamples = a.startSamples(e)
	case events.Ended:
		a.stopSamples()
	}
}

// Begin implements [events.Observer].
func (a *Adviser) Begin(ctx context.Context, g events.Group) events.GroupObserver {
	name := g.Tree.Task.Source
	if a.sources[name] == nil {
		a.sources[name] = &source{Source: g.Source, env: a.Envs[name], firstValues: make([]watchedReward, len(g.Source.Rewards)+1)}
	}
	return &group{
		adviser: a, source: a.sources[name], ctx: ctx, task: g.Tree.Task, tree: g.Tree, strategy: g.Strategy, seed: g.Seed,
		count: a.Count.Begin(name),
	}
}

// Report is what the adviser has found in one finished group.
type Report struct {
	Count tally.Tally
	// FirstValues has the values that each reward gave to the group, for [ConstantRewards]. Only the first groups of an
	// engine have it.
	FirstValues []RewardValues
}

// ReportOf returns the report that a group carries. It is empty if no adviser has observed the group.
func ReportOf(carried any) *Report {
	if r, ok := carried.(*Report); ok {
		return r
	}
	return &Report{}
}
