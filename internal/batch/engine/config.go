package engine

import (
	"context"
	"time"

	"focus/dataset"
	"focus/internal/batch/events"
	"focus/internal/batch/rewind"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/resume/runseed"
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
	// Done gets the key of a task, with a nil error if the task's group is stored durably. With an error, the task is
	// handed back unfinished. Done is called from several goroutines and must not wait.
	Done(key rollout.TaskID, err error)
}

// Sink takes the finished groups of a run. An error of the sink ends the run at once.
type Sink interface {
	Write(Group) error
	// Flush makes all groups that were written so far durable.
	Flush() error
}

// Group has the rollouts of a finished task, with their training sequences. The sessions of its tree are closed.
type Group struct {
	Task rollout.Task
	Tree *search.Tree
	Rows dataset.Rows
	// Report is what [Config].Observer has found in the group. It is nil without an observer.
	Report any
	// Results counts the good and the failed results of the group, for a [Breaker]. Failure is a failure of one of its
	// rollouts or rewards, or nil.
	Results Results
	Failure *rollout.Failure
	// Applied says which rewards gave numbers, and which gave None.
	Applied []Applied
	// Scored is the time at which the group had its rewards and advantages. It is zero if another machine
	// has played the group.
	Scored time.Time
}

// Config has the parts and the settings with which the engine plays tasks.
type Config struct {
	Seed Seed
	// Sources has the player and the rewards of each source of a mixture, by the name in [rollout.Task].Source.
	Sources   map[string]*Source
	Strategy  search.Strategy
	Estimator Estimator
	// Memory returns what earlier groups have left for a task that is being played. It can be nil, and is called from
	// any goroutine.
	Memory func(rollout.Task) Memory
	// Verify returns an error if the user's code may have spoiled the group of a task.
	// It can be nil, and is called from any goroutine.
	Verify func(context.Context, rollout.Task) error
	// Values is the value model, or nil.
	Values *Values
	// Judge is a model that finds the turn at which a failed rollout went wrong, if no reward names that turn. It can
	// be nil. JudgeKey is its key in the job, for error messages.
	Judge    *rewind.Judge
	JudgeKey string
	// Policy is asked for the replies that Log does not have.
	Policy policy.Policy
	// Bind makes the policy's waits for a server, while it renders pictures, end with the engine's context; see
	// [policy.Abilities]. It can be nil.
	Bind func(context.Context) (release func())
	Log  *replies.Log
	// Before says what has worked before the run was resumed, by the name of the source. It can be nil.
	Before map[string]Earlier
	// Concurrency, Retries, GiveUp and Drain are the keys of a job's section `run`.
	Concurrency, Retries int
	GiveUp               GiveUp
	Drain                time.Duration
	// LimitsSessions says that idle sessions count against Concurrency too, because a user has chosen that number.
	LimitsSessions bool
	// Growth lets the number of rollouts that play at once grow beyond Concurrency. It is nil if that number is fixed.
	Growth *Growth
	// Demand tells how many groups a trainer waits for, and how many workers share the servers. It is called often if
	// the concurrency can grow. It can be nil.
	Demand func() Demand
	// OutageWait is how long a server that is gone is waited for. Unless its limit is negative, a group that
	// lost a rollout to an outage is handed back to the feed.
	OutageWait *blame.OutageWait
	// NeverScored reports whether a task was played before and never got a reward. Its failures are then no
	// sign that the job should give up. It can be nil.
	NeverScored func(rollout.Task) bool
	// Streamed reports whether an asynchronous trainer takes the group of a task as soon as it ends. If that group has
	// a failure, it does not wait for further good results: it would get stale, and keep its place in the trainer's
	// limit of open groups. It can be nil.
	Streamed func(rollout.Task) bool
	// Worker says that the engine runs on a worker, and so sees only a part of the run. It still gives up after
	// failures in a row, but holds no group back: its sink runs a [Breaker] for the whole run.
	Worker bool
	// Observer gets the events of the run, from which an adviser makes its summary and its warnings. It can be nil.
	Observer events.Observer
	// Stop is closed when no new task may start. It can be nil.
	Stop <-chan struct{}
	// FlushAfter returns how long a written group may wait before the sink is flushed. If it is nil, no group waits.
	FlushAfter func() time.Duration
	// IsCallerStopped reports whether the user's Python process, in which code of the job runs, is suspended. Ctrl-Z
	// does not reach focus, which has a session of its own. It can be nil.
	IsCallerStopped func() bool
	// Starved reports whether the process needs more cores than it has. It can be nil.
	Starved func() bool
}

// Earlier says what has worked in a source before its run was resumed. So a few bad tasks that are left do not look like
// a job in which nothing works.
type Earlier struct {
	// Rollouts counts those that have ended without a failure. RewardBroke counts those among them whose reward broke.
	Rollouts, RewardBroke int
	// Rewards has the names of the rewards that have given a value without an error.
	Rewards []string
}

// Credit is an advantage estimator: it computes the advantages of a tree. agent is empty for whole rollouts, or names
// the agent whose scores numbers has. After an error no training sequence of the group is valid.
type Credit = func(ctx context.Context, c *CreditCall, agent string, numbers credit.Tree) (*credit.Credit, error)

// defectError is an error of an estimator that no rollout's text can have caused, and so shows a defect.
// It ends the run.
type defectError struct{ error }

func (d defectError) Unwrap() error { return d.error }

// CreditOf makes a [Credit] of an estimator that reads only the numbers of a tree, and no text. Each error of such an
// estimator ends the run.
func CreditOf(estimate func(credit.Tree) (*credit.Credit, error)) Credit {
	return func(_ context.Context, _ *CreditCall, _ string, numbers credit.Tree) (*credit.Credit, error) {
		credits, err := estimate(numbers)
		if err != nil {
			return nil, defectError{err}
		}
		return credits, nil
	}
}

// Seed is the seed of a run, from which all ids come.
type Seed = runseed.Seed
