package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"focus/agent"
	"focus/cmd/internal/cli"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/batch/wiring"
	"focus/internal/fault/secret"
	"focus/search"
	"focus/search/credit"
	"focus/search/value"
)

// Job is a job whose parts are Go values. It gives the same rows as the equal job file.
// What a field leaves at zero comes from Keys, or has the default of a job file.
type Job struct {
	// Agent has the policy, the environment, the context manager, the limits and the seed. Run probes the
	// policy and the environment, and the caller closes them. Replies, RowTools, BranchPoints and
	// IgnoreInGiven must be zero, because the run sets them.
	Agent agent.Config
	// Search decides where rollouts branch. It is a configuration such as [search.TreeGRPO], or a
	// [search.Strategy]. Default: groups of 8.
	Search interface {
		Validate() error
		Strategy() search.Strategy
	}
	// Credit computes the advantages. Options that are all zero mean [credit.DefaultOptions].
	// Default: the estimator that Search names, or RLOO.
	Credit credit.Estimator
	// Rewards score the rollouts, and their values are added up. They replace the rewards of the environment, unless
	// [reward.Env] is one of them. [reward.Func] makes one of a function. The caller closes them.
	// Default: the rewards of the environment.
	Rewards []reward.Reward
	// OnError says what a rollout gets if one of Rewards or Agent.Env breaks on its reply: 0 with "zero", and no reward
	// with "skip". Default: the job stops.
	OnError string
	// Value estimates the expected reward at each node, for a search that ranks nodes by it. Default: none.
	Value value.Func
	// Register adds kinds that Keys can name, with functions such as [RegisterEnv]. It gets the built-in kinds.
	// Default: no other kinds.
	Register func(*Registry)
	// Keys is the rest of the job as the text of a job file, such as "tasks: train.jsonl". It must not
	// have a key that a field sets.
	Keys string
	// Reuse is the folder of an earlier run, which may have been stopped or killed. The model is only
	// asked for the replies that it does not have. Default: none.
	Reuse string
	// Log gets the warnings, which the run stores too, and notes about downloads. Default: [os.Stderr].
	Log io.Writer
}

// Run plays the job, writes the run to the folder dir, and returns what `focus verify` says about it. An empty
// dir means the key output.dir. The error is nil only if the run is complete and valid. If ctx ends, the groups
// that are finished stay in valid files.
//
// A folder that has a run is refused with [dataset.ErrHoldsRun]. Nothing can tell whether Go values are those that
// began that run, so a resume could mix the rows of two methods. Set Reuse to go on in a new folder.
func (j Job) Run(ctx context.Context, dir string) (dataset.Report, error) {
	ctx = secret.With(ctx)
	secrets := secret.Of(ctx) // the job adds its own when it is opened
	report, err := j.run(ctx, dir, cli.Output(cmp.Or[io.Writer](j.Log, os.Stderr), secrets))
	return report, wiring.Scrubbed(err, secrets)
}

// plan reads Keys, and gives the job the values of the fields.
func (j Job) plan() (*job.Plan, error) {
	r := Builtin()
	if j.Register != nil {
		j.Register(r)
	}
	text := j.Keys
	if strings.TrimSpace(text) == "" {
		text = "{}"
	}
	given := job.Given{Agent: j.Agent, Search: j.Search, Credit: j.Credit, Rewards: j.Rewards, OnError: j.OnError, Value: j.Value}
	return job.ParseWith(r, "cmd.Job", []byte(text), given)
}

func (j Job) run(ctx context.Context, dir string, log io.Writer) (dataset.Report, error) {
	plan, err := j.plan()
	if err != nil {
		return dataset.Report{}, err
	}
	log = cli.InFormat(log, plan.Config.Run.LogFormat, secret.Of(ctx))
	plan.Notice = log
	cli.ShowWarnings(log, plan.Warnings)
	sum, err := cli.RunWithMetrics(ctx, plan, job.Options{Out: dir, Reuse: j.Reuse}, log)
	advice := fmt.Sprintf("Choose another folder. With Job.Reuse = %q, the new run takes the replies of this one", plan.Out(dir))
	switch {
	case errors.Is(err, dataset.ErrHoldsRun):
		err = cli.WithAdvice(err, advice)
	case errors.As(err, new(*engine.BrokenError)):
		err = cli.AdviseJobInGo(err, plan.Out(dir))
	case sum.Stopped:
		cause := cmp.Or(err, ctx.Err(), errors.New("some groups were not written"))
		err = cli.WithAdvice(fmt.Errorf("the run is not complete: %w", cause), advice)
	}
	return sum.Verified, err
}
