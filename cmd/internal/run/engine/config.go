package engine

import (
	"cmp"
	"context"
	"time"

	"focus/cmd/internal/run/rewind"
	"focus/cmd/internal/run/shaping"
	"focus/cmd/internal/run/tally"
	"focus/dataset"
	"focus/internal/blame"
	"focus/internal/notice"
	"focus/internal/replies"
	"focus/internal/runseed"
	"focus/policy"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Feed says which task comes next.
type Feed interface {
	// Next waits for a task. It is called only when another rollout may start, and not again before it has
	// returned. io.EOF ends the run. So does another error, after the tasks that have begun.
	Next(ctx context.Context) (rollout.Task, error)
	// Done gets the key of a task, and nil if its group is durable. Otherwise the task is handed
	// back. Done is called from several goroutines and must not wait.
	Done(key rollout.TaskID, err error)
}

// Sink takes finished groups. An error ends the run at once.
type Sink interface {
	Write(Group) error
	// Flush makes all groups so far durable.
	Flush() error
}

// Group is a finished task. The sessions of its tree are closed.
type Group struct {
	Task  rollout.Task
	Tree  *search.Tree
	Rows  dataset.Rows
	Count tally.Tally
	// Results and Failure are what a [Breaker] needs. Failure is one of a rollout or of a reward, or nil.
	Results Results
	Failure *rollout.Failure
	// FirstValues is what [ConstantRewards] needs. It is empty after the first groups of an engine.
	FirstValues []RewardValues
	// Scored is when the group had its rewards and advantages. It is zero if another machine has played it.
	Scored time.Time
}

// Config is what the engine needs beside tasks.
type Config struct {
	Seed Seed
	// Sources play the tasks, by [rollout.Task].Source.
	Sources  map[string]*Source
	Strategy search.Strategy
	// Credit computes advantages. Fold has the rewards of single turns, or is nil.
	Credit Credit
	Fold   *shaping.FoldRules
	// CreditState returns [CreditCall].State for a task that plays. It can be nil, and is called from any goroutine.
	CreditState func(rollout.Task) string
	// DropBy is [credit.Options.DropBy].
	DropBy string
	// OnlyDistill says that advantages come from the teachers alone.
	OnlyDistill bool
	// UnscoredKeepLoss leaves the loss mask on the own turns of a branch without a reward, as older runs have it.
	UnscoredKeepLoss bool
	// Verify returns an error if the user's methods may have spoiled the group of a task. It can be nil, and is
	// called from any goroutine.
	Verify func(context.Context, rollout.Task) error
	// Values is the value model, or nil.
	Values *Values
	// Judge names the mistakes that no reward names. It can be nil. JudgeKey is its key in the job.
	Judge    *rewind.Judge
	JudgeKey string
	// CreditsMistakes says that Credit reads [credit.Node].Mistake.
	CreditsMistakes bool
	// ComparesHints says that Credit gets branches with different hints together.
	ComparesHints bool
	// Policy is asked for the replies that Log does not have.
	Policy policy.Policy
	// Sampling has the sampling parameters of the job.
	Sampling rollout.SamplingParams
	// Bind gives the policy the context of the engine; see [policy.Abilities]. It can be nil.
	Bind func(context.Context) (release func())
	Log  *replies.Log
	// Count has the counts of the run so far, and goes on counting.
	Count *tally.Totals
	// Concurrency, Retries, GiveUp and Drain are the keys of a job's section `run`.
	Concurrency, Retries int
	GiveUp               GiveUp
	Drain                time.Duration
	// LimitsSessions says that idle sessions count against Concurrency too, because a user has chosen that number.
	LimitsSessions bool
	// Growth is nil if Concurrency is fixed.
	Growth *Growth
	// Demand is called often while the concurrency grows. It can be nil.
	Demand func() Demand
	// OutageWait is how long a server that is gone is waited for. Unless its limit is negative, a group that
	// lost a rollout to an outage is handed back to the feed.
	OutageWait *blame.OutageWait
	// NeverScored reports whether a task was played before and never got a reward. Its failures are then no
	// sign that the job should give up. It can be nil.
	NeverScored func(rollout.Task) bool
	// Worker says that the engine sees only a part of the run. It still gives up after failures in
	// a row, but holds no group back: its sink runs a [Breaker] for the whole run.
	Worker bool
	// Warnings takes the warnings for the user. It can be nil.
	Warnings *notice.Channel
	// Stop is closed when no new task may start. It can be nil.
	Stop <-chan struct{}
	// FlushAfter returns how long a group waits until the sink is flushed.
	FlushAfter func() time.Duration
	// Starved reports whether the process needs more cores than it has. It can be nil.
	Starved func() bool
	// Sample is told what the run does, and for how long that stands. It can be nil.
	Sample func(tally.Moment, time.Duration)
}

// Before returns the counts of a source so far.
func (c Config) Before(source string) *tally.Tally {
	all := c.Count.Tally()
	if all.Sources == nil && source == "" {
		return &all
	}
	return cmp.Or(all.Sources[source], &tally.Tally{})
}

// Credit computes the advantages of a tree. agent is empty unless numbers has the scores of that agent. After an
// error no row of the group is valid.
type Credit = func(ctx context.Context, c *CreditCall, agent string, numbers credit.Tree) (*credit.Credit, error)

// defectError is an error of a [Credit] that the text of no rollout can have caused. It ends the run.
type defectError struct{ error }

func (d defectError) Unwrap() error { return d.error }

// CreditOf returns the credit of an estimator that reads only numbers.
func CreditOf(estimate func(credit.Tree) (*credit.Credit, error)) Credit {
	return func(_ context.Context, _ *CreditCall, _ string, numbers credit.Tree) (*credit.Credit, error) {
		worth, err := estimate(numbers)
		if err != nil {
			return nil, defectError{err}
		}
		return worth, nil
	}
}

// Seed is the seed of a run, from which all ids come.
type Seed = runseed.Seed
