package batch

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"focus/agent"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
	"focus/search/value"
)

// Job has the parts and the tasks of a run. The job probes its policy and its environment, and closes none of its parts.
type Job struct {
	// Agent has the policy, the environment, the context manager, the limits and the seed. The policy is required.
	// Without an environment, each rollout is one reply, which Rewards score. Replies, RowTools, BranchPoints and
	// IgnoreInGiven must be zero, because the run sets them.
	Agent agent.Config
	// Search decides where rollouts branch. It is a configuration such as [search.TreeGRPO], or a [search.Strategy].
	// Default: groups of 8.
	Search interface {
		Validate() error
		Strategy() search.Strategy
	}
	// Credit computes the advantages. Options that are all zero mean [credit.DefaultOptions]. To change one, start from
	// those, and name the Method too.
	// Default: the estimator that Search names, or RLOO.
	Credit credit.Estimator
	// Rewards score the rollouts, and their values are added up. They replace the rewards of the environment, unless
	// [reward.Env] is one of them. [reward.Func] makes one of a function. Default: the rewards of the environment.
	Rewards []reward.Reward
	// OnError says what a rollout gets if one of Rewards or Agent.Env breaks on its reply: 0 with "zero", and no reward
	// with "skip". Default: the job stops.
	OnError string
	// Value estimates the expected reward at each node, for a search that ranks nodes by it. Default: none.
	Value value.Func

	// Count is the number of tasks that the environment makes. Default: all that it lists.
	Count int
	// Tasks takes the place of Count. A task without an ID gets its index as ID and Index. To play a task again with new
	// samples, give it another Draw.
	// A Seed of 0 is derived from the ID, as in a task file, unless the environment has made the task.
	Tasks []rollout.Task
	// Feed takes the place of Count and Tasks, if the tasks are not known in advance. Seeds are derived as in Tasks.
	Feed Feed

	// Concurrency is the most rollouts that play at once. Default 256.
	Concurrency int
	// Retries is how often a rollout is played again after its environment has failed. Default 2. A negative number
	// means never.
	Retries int
	// Resume lets Run go on in a folder whose run was stopped or killed. Nothing can tell whether Go values are those
	// that began the run, so Run deletes its rows and plays every task again. The model is asked only for the replies
	// that the folder lacks. The seed and the tasks must be those of that run, and a job with a Feed cannot resume.
	// Default: a folder that has a run is refused.
	Resume bool
	// Reuse is the folder of another run with the same model, whose replies are used again. Default: none.
	Reuse string
	// IgnoreWarnings has the codes of warnings that neither show nor stop the job, such as "task-lost".
	IgnoreWarnings []string
	// Log gets the warnings. Default: [os.Stderr].
	Log io.Writer
}

// Feed says which task comes next.
type Feed interface {
	// Next waits for a task, which needs an ID. It is called when another rollout may start, and not again before it has
	// returned. It must return when ctx ends. [io.EOF] ends the run. So does another error, after the tasks that have begun.
	// A feed without any task is an error.
	Next(ctx context.Context) (rollout.Task, error)
	// Done gets [rollout.Task.Key] of each task once, with a nil error if its group is stored. After an error, the feed
	// may give the task again. Done is called from several goroutines and must not wait.
	Done(key rollout.TaskID, err error)
}

// Group has the rollouts of a finished task. The sessions of its tree are closed.
type Group struct {
	Task rollout.Task
	Tree *search.Tree
	// Rows has the training sequences with their advantages, as [dataset.Writer.Write] takes them. It has none if all
	// rollouts failed before their first reply.
	Rows dataset.Rows
}

// Sink takes the groups in the order in which they finish, on one goroutine. An error ends the run.
type Sink interface {
	Write(Group) error
	// Flush makes the groups so far durable. Only then does the [Feed] hear of them.
	Flush() error
}

// SinkFunc is a [Sink] that needs no flush.
type SinkFunc func(Group) error

// Write calls f.
func (f SinkFunc) Write(g Group) error { return f(g) }

// Flush does nothing.
func (SinkFunc) Flush() error { return nil }

type (
	// BrokenError says that a reward or the environment gave no score for a rollout; see [Job].OnError.
	BrokenError = engine.BrokenError
	// GaveUpError says that the environment or the server kept failing.
	GaveUpError = engine.GaveUpError
)

// Run plays the tasks, writes the run to the folder dir, and returns what `focus verify` says about it. The error is nil
// only if the run is complete and valid. If ctx ends, the groups that are finished stay in valid files.
//
// A folder that has a run is refused with [dataset.ErrHoldsRun], unless that run is unfinished and Resume is set.
func (j Job) Run(ctx context.Context, dir string) (report dataset.Report, err error) {
	ctx = secret.With(ctx, secret.OfEnviron()...)
	defer func() { err = errForUser(ctx, err) }()
	if err := j.checkFolder(dir); err != nil {
		return report, err
	}
	r, err := j.open(ctx)
	if err != nil {
		return report, err
	}
	defer r.release()
	return r.writeFolder(ctx, dir)
}

// keptReplyBytes is the size at which the temporary log of [Job.Play] drops the replies of finished tasks.
const keptReplyBytes = 64 << 20

// Play plays the tasks, and gives each group to the sink. The error is nil only if the sink has got every group. The log
// of replies is temporary, and so are the files of the images that rows name.
func (j Job) Play(ctx context.Context, sink Sink) (err error) {
	ctx = secret.With(ctx, secret.OfEnviron()...)
	defer func() { err = errForUser(ctx, err) }()
	switch {
	case sink == nil:
		return errors.New("Job.Play needs a sink; batch.SinkFunc makes one of a function")
	case j.Resume:
		return errors.New("Job.Resume: only Run has a folder to go on in. With Play, let your Feed leave out the tasks that are done")
	}
	r, err := j.open(ctx)
	if err != nil {
		return err
	}
	defer r.release()
	dir, err := os.MkdirTemp("", "focus-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	log, err := r.openLog(filepath.Join(dir, rundir.RepliesName), replies.Open)
	if err != nil {
		return err
	}
	log.RotateBytes = keptReplyBytes
	return errors.Join(r.play(ctx, dir, log, usersSink{sink}), log.Close())
}

// usersSink gives a user's sink the public part of each group.
type usersSink struct{ Sink }

func (s usersSink) Write(g engine.Group) error {
	return s.Sink.Write(Group{Task: g.Task, Tree: g.Tree, Rows: g.Rows})
}
