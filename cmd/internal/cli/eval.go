package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
)

// evalOptions are the flags of `focus eval`.
type evalOptions struct {
	set, models     []string
	count, rollouts int
	countGiven      bool
	above           float64
	by, against     string
	out, reuse      string
	asJSON, quiet   bool
	keepSearch      bool
	resume          bool
	// trained has the overrides of a running training. They count as a part of the job file.
	trained []string
	// inTraining says that a trainer has asked for the evaluation.
	inTraining bool
}

func evalCommand(r *job.Registry) *cobra.Command {
	var o evalOptions
	c := &cobra.Command{
		Use:   "eval JOB.yaml",
		Short: "Evaluate a model: accuracy and pass@k",
		Long: `Eval runs problems of a job and prints the share that the model solves, with its standard
error, by difficulty, and pass@k. It runs them as focus run does, but as independent rollouts,
without search. A rollout without a reward, for example because a server failed, is not counted.

The built-in environments have held-out problems, which no job with ` + "`split: train`" + ` uses. Other
environments make tasks with another seed than the job, and these can repeat its problems.
If the job has a dataset, name one that you do not train on with --set tasks=test.parquet;
tasks.system and tasks.columns stay. A mixture is also reported by source.

With --model, the local engine runs that checkpoint in place of the job's model; several are compared.
Without it, the policy of the job is evaluated, for example a vLLM server with new weights. To compare
with an earlier result, save it with --json and name the file with --against. Only its tasks with the
same prompt, ground truth and columns are compared. tasks.system may differ, but a system message
that a row brings may not.

It also prints how often the majority vote is right. With --keep-search and a value model in Python,
it prints the same for the answer with the highest estimate, and for the node that a search returns.

The last lines count the solved tasks and the generated tokens. With --keep-search, the tasks are
run with the search of the job, so that these lines compare strategies for collecting data.`,
		Example: "  focus eval quickstart/job.yaml\n  focus eval job.yaml --model out/round-1 --model out/round-2\n  focus eval job.yaml --json > base.json\n  focus eval job.yaml --against base.json",
		Args:    exactly(1, "one job file, for example: focus eval quickstart/job.yaml"),
		RunE:    func(c *cobra.Command, args []string) error { return runEval(c, r, args[0], o) },
	}
	f := c.Flags()
	f.StringArrayVar(&o.models, "model", nil, "evaluate the checkpoint in this `folder`; can be repeated")
	f.StringArrayVar(&o.set, "set", nil, "override a key of the job file, `a.b=value`; can be repeated")
	if err := c.RegisterFlagCompletionFunc("set", completeSet(r)); err != nil {
		panic(err) // the flag is made above
	}
	f.IntVar(&o.count, "count", 200, "the `number` of tasks of each source; fewer if there are fewer")
	f.IntVar(&o.rollouts, "rollouts", 4, "the `number` of rollouts of each task")
	f.BoolVar(&o.keepSearch, "keep-search", false, "use the search of the job, in place of independent rollouts")
	f.Float64Var(&o.above, "above", 0, aboveUsage)
	f.StringVar(&o.by, "by", "", "the `column` of the dataset with the difficulty")
	f.StringVar(&o.against, "against", "", "compare with an earlier result: a `file` that --json made")
	f.StringVarP(&o.out, "out", "o", "", "keep the rollouts in this `folder`, for focus inspect and for --resume")
	f.BoolVar(&o.resume, "resume", false, "continue the evaluation in the folder of --out, or start it if there is none")
	f.StringVar(&o.reuse, "reuse", "", "take replies from the evaluation in this `folder`")
	f.BoolVar(&o.asJSON, "json", false, "print as JSON, with each task")
	f.BoolVar(&o.quiet, "quiet", false, "do not show progress")
	return c
}

// aboveUsage describes --above, for eval and for inspect.
const aboveUsage = "a task is solved if its `reward` is above this; default: search.solved_above of the job, or 0.5"

func checkAbove(above float64) error {
	if math.IsNaN(above) || math.IsInf(above, 0) {
		return refused(fmt.Errorf("--above %g: want a finite number", above))
	}
	return nil
}

func runEval(c *cobra.Command, r *job.Registry, file string, o evalOptions) error {
	if o.count < 1 || o.rollouts < 1 {
		return refused(errors.New("--count and --rollouts must be at least 1"))
	}
	if err := checkAbove(o.above); err != nil {
		return err
	}
	if o.keepSearch && c.Flags().Changed("rollouts") {
		return refused(errors.New("--rollouts: with --keep-search the job says how many rollouts a task gets: use --set search.size"))
	}
	if err := o.checkResume(); err != nil {
		return refused(err)
	}
	if err := o.supplyPolicy(file); err != nil {
		return refused(err)
	}
	o.countGiven = c.Flags().Changed("count")
	if !c.Flags().Changed("above") {
		if err := o.takeAboveOfJob(r, file); err != nil {
			return refused(err)
		}
	}
	report, err := o.begin()
	if err != nil {
		return refused(err)
	}
	out := o.out
	if out == "" {
		if out, err = os.MkdirTemp("", "focus-eval-"); err != nil {
			return &exit{ExitBroke, err}
		}
		defer os.RemoveAll(out)
	}
	evals, err := o.evaluations(r, file, out)
	if err != nil {
		return refused(err)
	}
	if err := o.checkRules(evals); err != nil {
		return refused(adviceForOtherRules(err, func(reuse string) string { return reuseCommand(c, out, reuse) }))
	}
	stop, ctx, release := signals(c.Context(), c.ErrOrStderr(), evals[0].plan.Config.Run.Drain)
	defer release()
	// The models of one evaluation have many warnings in common, which are shown once.
	warnings := notice.New(evals[0].plan.Config.Warnings)
	show := newProgress(c.ErrOrStderr(), o.quiet)
	warnings.ShowWith(show.warn)
	var ended error
	for _, e := range evals {
		e.plan.Warnings.Forward(warnings)
		var result *evaluate.Result
		if result, ended = e.play(ctx, stop, show, o); result != nil {
			result.PlayedNow = true
			report.Results, report.Played = append(report.Results, *result), e.played
		}
		if ended != nil {
			break
		}
	}
	if report.Played == "" {
		return ended // nothing was played
	}
	report.Compare(warnings)
	report.SetWarnings(warnings.All())
	if err := warnings.Err(); err != nil && ended == nil {
		ended = refused(err)
	}
	write := report.WriteText
	if o.asJSON {
		write = func(w io.Writer) error { return printJSON(w, report) }
	}
	if err := write(c.OutOrStdout()); err != nil {
		return &exit{ExitBroke, errors.Join(err, ended)}
	}
	return ended
}

// evaluations returns one for each model. It refuses a mistake before the first of them plays.
func (o evalOptions) evaluations(r *job.Registry, file, out string) ([]*evaluation, error) {
	models := o.models
	if len(models) == 0 {
		models = []string{""}
	}
	evals := make([]*evaluation, len(models))
	for i, model := range models {
		e, err := o.plan(r, file, model)
		if err != nil {
			return nil, err
		}
		if e.dir = out; len(models) > 1 {
			e.dir = filepath.Join(out, fmt.Sprint(i+1))
		}
		if err := o.checkOut(e.dir); err != nil {
			return nil, err
		}
		e.reuse = o.reuseOf(i)
		evals[i] = e
	}
	return evals, nil
}

const earlier = " (earlier)"

// begin returns a report with the results of --against, if there are any.
func (o evalOptions) begin() (r evaluate.Report, err error) {
	if o.against == "" {
		return evaluate.Report{Above: o.above}, nil
	}
	b, err := os.ReadFile(o.against)
	if err != nil {
		return r, fmt.Errorf("--against: %w", err)
	}
	var old evaluate.Report
	if err := json.Unmarshal(b, &old); err != nil {
		return r, fmt.Errorf("--against %s: is not a result of focus eval --json: %w", o.against, err)
	}
	if len(old.Results) == 0 {
		return r, fmt.Errorf("--against %s: is not a result of focus eval --json", o.against)
	}
	if old.Above != o.above {
		return r, fmt.Errorf("--against %s: there a task is solved with a reward above %g, and here above %g: use --above %g", o.against, old.Above, o.above, old.Above)
	}
	for i := range old.Results {
		old.Results[i].Model = strings.TrimSuffix(old.Results[i].Model, earlier) + earlier
	}
	return evaluate.Report{Above: o.above, Results: old.Results}, nil
}
