package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cluster"
	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/policy"
)

func runCommand(r *job.Registry) *cobra.Command {
	var o runOptions
	var forPython bool
	c := &cobra.Command{
		Use:   "run JOB.yaml",
		Short: "Generate the rollouts of a job and write them to Arrow files",
		Long: `Run generates rollouts for every task of a job file, computes advantages and writes each group
when it is finished. At the end it verifies the files and prints a summary.

Press Ctrl-C to stop: no new task starts, and tasks that have begun get the time run.drain to
finish. Press it again to stop at once. SIGTERM does the same.

With --resume, the same command continues a run that was stopped, gave up or was killed. Tasks
that are in its files do not run again, and the model is not asked again for replies that it
gave before. If there is no run yet, it starts one. An unfinished run of a release with other
rules is refused, with the command that reuses its replies.

With --reuse, a new run takes its replies from another one, for example to try another reward or
another parser. The model is only asked for replies that the other run does not have.

With --replace, the run in the output folder is deleted when the new one starts. Nothing is
deleted if the job has a mistake, if the folder has no run of focus, or if a process still
writes the run.

With --listen or --queue, this process only owns the run, and focus work runs its tasks on any
number of machines.`,
		Example: "  focus run quickstart/job.yaml\n  focus run quickstart/job.yaml --out runs/a --set run.concurrency=64\n  focus run quickstart/job.yaml --out runs/a --resume\n  focus run quickstart/job.yaml --out runs/b --reuse runs/a --set credit=rloo",
		Args:    exactly(1, "one job file, for example: focus run quickstart/job.yaml"),
		RunE: func(c *cobra.Command, args []string) error {
			if forPython {
				return o.runForPython(c, r, args[0])
			}
			return o.run(c, r, args[0])
		},
	}
	c.Flags().StringArrayVar(&o.set, "set", nil, "override a key of the job file, `a.b=value`; can be repeated")
	if err := c.RegisterFlagCompletionFunc("set", completeSet(r)); err != nil {
		panic(err) // the flag is made above
	}
	c.Flags().StringVarP(&o.Out, "out", "o", "", "write the run to this `folder`, instead of output.dir")
	c.Flags().BoolVar(&o.Resume, "resume", false, "continue the run in the output folder")
	c.Flags().BoolVar(&o.Replace, "replace", false, "delete the run in the output folder and start a new one")
	notTogether(c, "resume", "replace")
	c.Flags().StringVar(&o.Reuse, "reuse", "", "take replies from the run in this `folder`")
	c.Flags().BoolVar(&o.asJSON, "json", false, "print the summary as JSON")
	c.Flags().BoolVar(&o.quiet, "quiet", false, "do not show progress")
	c.Flags().StringVar(&o.watch, "view", "", "show the run in a browser while the job runs, and its metrics to Prometheus, at this `host:port`")
	c.Flags().Lookup("view").NoOptDefVal = viewAddress
	c.Flags().BoolVar(&forPython, "python", false, "talk to the function play of the Python package")
	c.Flags().Lookup("python").Hidden = true
	ownerFlags(c, &o.cluster)
	o.monitoring.addFlags(c)
	return withProfile(c)
}

// exactly refuses any other number of arguments than n. what describes them.
func exactly(n int, what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != n {
			return refused(fmt.Errorf("got %d arguments, want %s", len(args), what))
		}
		return nil
	}
}

// notTogether refuses a call that has both flags.
func notTogether(c *cobra.Command, a, b string) {
	c.MarkFlagsMutuallyExclusive(a, b) // so that the shell does not complete the other one
	before := c.PreRunE                // runs before cobra's own check, whose error is hard to read
	c.PreRunE = func(c *cobra.Command, args []string) error {
		if c.Flags().Changed(a) && c.Flags().Changed(b) {
			return refused(fmt.Errorf("--%s and --%s cannot be used together: leave one out", a, b))
		}
		if before != nil {
			return before(c, args)
		}
		return nil
	}
}

// runOptions are the flags of focus run.
type runOptions struct {
	job.Options
	cluster       cluster.Config
	monitoring    monitoring
	set           []string
	watch         string
	asJSON, quiet bool
}

func (o runOptions) run(c *cobra.Command, r *job.Registry, file string) error {
	o.monitoring.beginLog(c, r, file, o.set)
	plan, err := o.monitoring.load(r, file, o.set)
	if err != nil {
		return refused(err)
	}
	useLogFormat(c, plan.Config.Run.LogFormat) // the job may have come from a pipe
	if !o.quiet {
		plan.Notice = c.ErrOrStderr()
	}
	if owner := newOwner(c, o.cluster); owner != nil {
		plan.Workers = owner
	}
	stop, ctx, release := signals(c.Context(), c.ErrOrStderr(), plan.Config.Run.Drain)
	defer release()
	show, dir, opened := newProgress(c.ErrOrStderr(), o.quiet), plan.Out(o.Out), false
	var endView func()
	o.Stop, o.Report = stop, show.report
	plan.Warnings.ShowWith(show.warn)
	o.Opened = func(*job.Live) (err error) {
		if opened = true; o.watch != "" {
			endView, err = watchRun(c, o.watch, dir)
		}
		return err
	}
	sum, err := RunWithMetrics(ctx, plan, o.Options, c.ErrOrStderr())
	if show.end(); endView != nil {
		defer func() {
			release() // Ctrl-C ends the wait for the open pages
			endView()
		}()
	}
	if err == nil && !opened {
		fmt.Fprintf(c.ErrOrStderr(), "%s is complete: there is nothing to resume\n", dir)
	}
	err = adviceForOtherRules(err, func(reuse string) string { return reuseCommand(c, dir, reuse) })
	sum.ResumeHelps = resumeHelps(sum, err)
	sum.KeepsHistory = gjson.GetBytes(plan.JSON, "policy.history").String() == "keep"
	if sum.Dir != "" {
		if perr := PrintSummary(c.OutOrStdout(), sum, o.asJSON); perr != nil {
			return &exit{ExitBroke, errors.Join(err, perr)}
		}
	}
	return outcome(ctx, dir, sum, brokenAdviceForRun(c, dir).addTo(err))
}

// outcome returns the exit code of the run in dir.
func outcome(ctx context.Context, dir string, sum job.Summary, err error) error {
	switch {
	case errors.Is(err, job.ErrStopped):
		return &exit{ExitInterrupt, err}
	case engine.IsBroken(err):
		return &exit{ExitNoScore, err}
	case errors.As(err, new(*engine.BrokenError)):
		return &exit{ExitGaveUp, err} // the service of a reward may work again
	case errors.Is(err, policy.ErrNoPictures):
		// It is refused in the middle of a run too, because a resumed run would stop again.
		return refused(advised(err, dir, sum))
	case errors.As(err, new(*engine.GaveUpError)):
		return &exit{ExitGaveUp, advised(err, dir, sum)}
	case errors.As(err, new(*job.RefusedError)), errors.As(err, new(*job.OutputError)):
		return refused(advised(err, dir, sum))
	case err != nil:
		return &exit{ExitBroke, advised(err, dir, sum)}
	case sum.Stopped || ctx.Err() != nil:
		// The user stopped the job, so there is no error to print.
		return &exit{ExitInterrupt, nil}
	}
	return nil
}

// oneSignal is the time in which several signals count as one.
const oneSignal = 300 * time.Millisecond

// signals closes the channel on the first interrupt and cancels the context on the
// second. A third one ends the process. The function that it returns stops this and waits for the
// goroutine.
func signals(ctx context.Context, w io.Writer, drain time.Duration) (<-chan struct{}, context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	in := make(chan os.Signal, 2)
	signal.Notify(in, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it, and Notify would undo that
		signal.Notify(in, syscall.SIGHUP)
	}
	stop, gone := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(gone)
		select {
		case <-in:
		case <-ctx.Done():
			return
		}
		fmt.Fprintf(w, "\nstopping: tasks that have begun get %s to finish, and --resume runs the others; press Ctrl-C again to stop at once\n", drain)
		close(stop)
		// `timeout` and some schedulers signal the process and then its whole group, so the same
		// signal can come twice at once.
		select {
		case <-time.After(oneSignal):
		case <-ctx.Done():
		}
		for len(in) > 0 {
			<-in
		}
		select {
		case <-in:
			fmt.Fprintln(w, "stopping at once; the same command with --resume goes on")
			signal.Stop(in)
			cancel()
		case <-ctx.Done():
		}
	}()
	return stop, ctx, func() {
		signal.Stop(in)
		cancel()
		<-gone
	}
}

func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
