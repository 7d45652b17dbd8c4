package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/cli/metrics"
	"focus/cmd/internal/cluster"
	"focus/cmd/internal/job"
	"focus/cmd/internal/program"
	"focus/cmd/internal/training"
	"focus/cmd/internal/training/jobapi"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/policy"
)

// jobKeyVariable has the key of focus job. A flag would show it to all users of the machine.
const jobKeyVariable = "FOCUS_JOB_KEY"

// jobStaysVariable is set by a parent that ends the job with DELETE /v1/job. A signal then ends only the
// play.
const jobStaysVariable = "FOCUS_JOB_STAYS"

// updateTimeout is how long a job that ends waits for an update of the weights.
const updateTimeout = 10 * time.Second

// jobOptions are the flags of focus job.
type jobOptions struct {
	runOptions
	training.Config
	addr     string
	parent   int
	stdin    bool
	describe bool
	// trainer is [job.Plan].Trainer.
	trainer string
	// caller is [job.Plan].Caller.
	caller *net.UnixConn
	// owner is nil for a job on one machine.
	owner *cluster.Owner
	// rollouts is nil for one with workers.
	rollouts *program.RolloutQueue
	// exposed says that other machines can reach the API.
	exposed bool
}

func jobCommand(r *job.Registry) *cobra.Command {
	o := jobOptions{trainer: "{}"}
	c := &cobra.Command{
		Use:   "job JOB.yaml",
		Short: "Keep a job running and serve batches to a trainer",
		Long: `Job generates the rollouts that a trainer asks for, and takes its new weights. The class Job of the Python
package starts this command; "focus help reference/formats" describes its HTTP interface for other clients.

It prints its address and its key as one line of JSON. The key is random, or comes from ` + jobKeyVariable + `. A key
from that variable is printed only with --parent.
If the output folder has a run of this job, it is continued.

DELETE /v1/job ends the job and its workers. After a signal, the workers wait for a restart.`,
		Example: "  focus job quickstart/job.yaml --out runs/a --max-staleness 1",
		Args:    exactly(1, "one job file, for example: focus job quickstart/job.yaml"),
		RunE: func(c *cobra.Command, args []string) error {
			if o.describe {
				return o.printDescription(c, r, args[0])
			}
			return o.serve(c, r, args[0])
		},
	}
	f := c.Flags()
	f.StringArrayVar(&o.set, "set", nil, "override a key of the job file, `a.b=value`; can be repeated")
	f.StringVarP(&o.Out, "out", "o", "", "write the run to this `folder`, instead of output.dir")
	f.BoolVar(&o.Replace, "replace", false, "delete the run in the output folder and start a new one")
	f.IntVar(&o.MaxStaleness, "max-staleness", 0, "the most weight `updates` between the start of a group and its delivery")
	f.StringVar((*string)(&o.Version), "version", "", "the `name` of the weights at the start")
	f.StringVar(&o.addr, "addr", "127.0.0.1:0", "serve at this `host:port`; port 0 is a free one")
	f.IntVar(&o.parent, "parent", 0, "end when the parent process, which has this `pid`, has ended, and not before")
	f.BoolVar(&o.stdin, "stdin", false, `read {"set": […], "queue": "…"} from standard input, so that ps shows no secret in them`)
	f.BoolVar(&o.describe, "describe", false, "print the keys of the job and what its kinds do as JSON, and start nothing")
	ownerFlags(c, &o.cluster)
	o.monitoring.addFlags(c)
	return c
}

func (o jobOptions) printDescription(c *cobra.Command, r *job.Registry, file string) error {
	if o.stdin {
		if err := o.readStdin(c.InOrStdin()); err != nil {
			return refused(fmt.Errorf("--stdin: %w", err))
		}
	}
	description, err := job.Describe(r, file, o.set)
	if err != nil {
		return refused(err)
	}
	if err := json.NewEncoder(c.OutOrStdout()).Encode(description); err != nil {
		return refused(fmt.Errorf("describe %s: %w", file, err))
	}
	return nil
}

// jobAddress is the first line that `focus job` prints. It tells a trainer how to reach the job.
type jobAddress struct {
	Key string `json:"key"`
	URL string `json:"url"`
}

func (o jobOptions) serve(c *cobra.Command, r *job.Registry, file string) error {
	signal.Ignore(syscall.SIGPIPE) // whoever reads the warnings may end first
	stays := o.parent != 0 && os.Getenv(jobStaysVariable) != ""
	if stays { // a second signal must not end the process either
		signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	}
	ctx, end := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer end()
	if o.stdin {
		if err := o.readStdin(c.InOrStdin()); err != nil {
			return refused(fmt.Errorf("--stdin: %w", err))
		}
	}
	if err := requirePackage(c); err != nil && o.caller != nil {
		return errors.Join(err, o.caller.Close(), json.NewEncoder(c.OutOrStdout()).Encode(map[string]string{"error": err.Error()}))
	}
	o.monitoring.beginLog(c, r, file, o.set)
	listener, err := net.Listen("tcp", o.addr)
	if err != nil {
		return refused(errors.Join(err, json.NewEncoder(c.OutOrStdout()).Encode(map[string]string{"error": err.Error()})))
	}
	o.exposed = !listener.Addr().(*net.TCPAddr).IP.IsLoopback()
	orphaned := func() bool { return o.parent != 0 && os.Getppid() != o.parent }
	// Only the trainer knows that the training is done. After a signal or the trainer's death, it is started again.
	var done, keepWorkers atomic.Bool
	o.cluster.Returns = func() bool { return !done.Load() || keepWorkers.Load() }
	o.IsUnclosed = func() bool { return ctx.Err() != nil && !done.Load() }
	o.owner = newOwner(c, o.cluster)
	if o.owner == nil {
		o.rollouts = program.NewRolloutQueue()
	}
	api := jobapi.Server{Session: training.New(o.Config), Rollouts: o.rollouts, Key: cmp.Or(secret.Getenv(jobKeyVariable), rand.Text())}
	needed, release := context.WithCancel(c.Context())
	defer release()
	quit := func() {
		release()
		end()
	}
	api.Close = func() {
		// A trainer that is pre-empted closes its job too, but the signal comes first.
		if ctx.Err() == nil {
			done.Store(true)
		}
		quit()
	}
	api.KeepWorkers = func() { keepWorkers.Store(true) }
	api.Evaluate = func(ctx context.Context, p policy.Policy, e jobapi.Evaluation) (any, error) {
		var report evaluate.Report
		err := api.Session.WithEvaluationFolder(func(dir string) (err error) {
			var line rundir.Evaluation
			report, line, err = o.evaluate(ctx, r, file, dir, p, e)
			if err != nil {
				return err
			}
			return api.Session.RecordEvaluation(line)
		})
		return report, err
	}
	server := &http.Server{Handler: api.Handler(), ReadHeaderTimeout: time.Minute}
	server.BaseContext = func(net.Listener) context.Context { return context.WithoutCancel(ctx) } // it has the secrets to hide
	var helpers sync.WaitGroup
	helpers.Go(func() {
		_ = server.Serve(listener)
		quit()
	})
	playing, stop := context.WithCancel(context.WithoutCancel(ctx))
	helpers.Go(func() {
		defer stop()
		pollUntil(ctx, orphaned)
		end()
		soon, cancel := context.WithTimeout(playing, updateTimeout)
		defer cancel()
		api.Session.AwaitUpdate(soon)
	})
	err = json.NewEncoder(c.OutOrStdout()).Encode(jobAddress{Key: printedKey(api.Key, jobKeyVariable, o.parent), URL: "http://" + listener.Addr().String()})
	var plan *job.Plan
	if err == nil {
		plan, err = o.monitoring.load(r, file, o.set)
	}
	process := metrics.New("job", secret.Of(ctx))
	process.Training = api.Session.Totals
	endMetrics := func() {}
	if err == nil {
		useLogFormat(c, plan.Config.Run.LogFormat) // the job may have come from a pipe
		endMetrics, err = serveMetrics(plan.Config.Run.Metrics, process, c.ErrOrStderr())
	}
	defer endMetrics()
	helpers.Go(func() {
		pollUntil(needed, orphaned)
		if orphaned() {
			endMetrics() // the restarted trainer needs the port, maybe before this job has closed its files
		}
	})
	if err == nil {
		plan.FromPython = o.isFromPython(file)
		err = o.play(playing, c, plan, api.Session, process)
	}
	process.End(failure(err))
	api.Session.End(err)
	if o.parent != 0 {
		<-ctx.Done() // the parent asks why the job has ended
		if stays {
			pollUntil(needed, orphaned) // a scheduler signals the trainer too, which then saves the state
		}
	}
	last, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = server.Shutdown(last) // an answer that takes longer has no reader
	helpers.Wait()
	if err != nil {
		return outcome(ctx, o.Out, job.Summary{}, err)
	}
	// Without a parent, a scheduler reads the exit code, and must not take a signal for the end of the training.
	if o.parent == 0 && !done.Load() && c.Context().Err() == nil {
		return &exit{ExitInterrupt, nil}
	}
	return nil
}

// stdinFlags is the JSON that `focus job --stdin` reads.
type stdinFlags struct {
	Set     []string
	Queue   string
	Trainer json.RawMessage
	Caller  uintptr
}

// readStdin reads the flags that may have secrets. Those of the command line take precedence.
func (o *jobOptions) readStdin(stdin io.Reader) error {
	var flags stdinFlags
	if err := json.NewDecoder(stdin).Decode(&flags); err != nil {
		return err
	}
	o.set = append(flags.Set, o.set...)
	o.cluster.URL = cmp.Or(o.cluster.URL, flags.Queue)
	o.trainer = cmp.Or(string(flags.Trainer), o.trainer)
	if o.trainer[0] != '{' {
		return errors.New(`trainer: must be an object, such as {"max_steps": 500}`)
	}
	if offset := gjson.Get(o.trainer, "step_offset"); offset.Type == gjson.Number {
		o.StepOffset = new(int(offset.Int()))
	}
	var err error
	o.caller, err = openCaller(flags.Caller)
	return err
}

// isFromPython reports whether the Python package has started a job that has no file.
func (o jobOptions) isFromPython(file string) bool { return o.stdin && file == os.DevNull }

// openCaller takes over the socket that the Python package has passed, so that no child process inherits it.
// It returns nil for 0.
func openCaller(fd uintptr) (*net.UnixConn, error) {
	if fd == 0 {
		return nil, nil
	}
	file := os.NewFile(fd, "caller")
	conn, err := net.FileConn(file)
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return nil, errors.Join(fmt.Errorf("caller: %d is no inherited Unix socket. If a script starts focus, it must keep its open files", fd), err)
	}
	return socket, file.Close()
}

func (o jobOptions) play(ctx context.Context, c *cobra.Command, plan *job.Plan, s *training.Session, process *metrics.Process) error {
	if o.MaxStaleness < 0 || o.MaxStaleness > 1000 {
		return fmt.Errorf("max_staleness: %d must be from 0 to 1000", o.MaxStaleness)
	}
	plan.Mode = job.Trainer{Driver: s}
	plan.Trainer = o.trainer
	plan.Caller = o.caller
	plan.Notice = c.ErrOrStderr()
	show := newProgress(c.ErrOrStderr(), false)
	plan.Warnings.ShowWith(func(w notice.Warning) {
		if !training.ShownByTrainer(w) {
			show.warn(w)
		}
	})
	if o.exposed {
		plan.Warnings.Warn(notice.Unencrypted, "the job can be reached from other machines without encryption, and whoever has its key can run code as you. "+
			"Use a loopback address. In a private network, write `warnings: {unencrypted: ignore}`")
	}
	if o.caller != nil && o.MaxStaleness > 0 {
		plan.Warnings.Warn(notice.PythonObject, "objects run only while you wait for the job, so max_staleness lets a rollout run ahead only up to its next call of one. Code in a file runs while you train")
	}
	plan.Rollouts = o.rollouts
	if o.owner != nil {
		plan.Workers = o.owner
	}
	// The job of a trainer that was just killed needs a moment to close its files.
	soon, cancel := context.WithTimeout(ctx, updateTimeout+15*time.Second)
	defer cancel()
	pollUntil(soon, func() bool { return !rundir.Running(plan.Out(o.Out)) })
	o.Resume = !o.Replace
	o.Stop = ctx.Done()
	sum, err := plan.Run(ctx, reportingTo(process, plan, o.Options))
	if errors.Is(err, job.ErrOtherCode) {
		return WithAdvice(err, "Restore it, use a new output folder, or delete the run with replace=True")
	}
	if errors.As(err, new(*engine.BrokenError)) {
		return brokenAdviceForTraining().addTo(err)
	}
	sum.ResumeHelps = resumeHelps(sum, err)
	return WithAdvice(err, cmp.Or(adviceForTraining(sum), adviceForFolderOfTraining(err)))
}

// evaluate is focus eval with the policy of the running job. It writes its run to dir.
func (o jobOptions) evaluate(ctx context.Context, r *job.Registry, file, dir string, p policy.Policy, asked jobapi.Evaluation) (report evaluate.Report, line rundir.Evaluation, err error) {
	flags := evalOptions{
		count:      cmp.Or(asked.Count, len(asked.Rows), 200),
		rollouts:   cmp.Or(asked.Rollouts, 4),
		quiet:      true,
		inTraining: true,
	}
	err = job.WithRows(asked.Rows, asked.Call, func(path string) error {
		flags.trained = o.set
		flags.set = asked.Set
		flags.countGiven = asked.Count != 0
		if asked.Rows != nil {
			flags.set = append(flags.set, "tasks="+strconv.Quote(path))
		}
		flags.set, err = oneSource(r, file, o.set, flags.set, asked.Source)
		if err != nil {
			return err
		}
		if asked.Above != nil {
			flags.above = *asked.Above
		} else if err := flags.takeAboveOfJob(r, file); err != nil {
			return err
		}
		e, err := flags.plan(r, file, "")
		if err != nil {
			return err
		}
		if err := e.checkOverrides(r, file, flags); err != nil {
			return err
		}
		if asked.Rows != nil {
			e.plan.PictureFolder = "." // the file is only a temporary copy of the rows
		}
		e.plan.Policy = p
		e.plan.Trainer = o.trainer
		e.plan.Caller = o.caller
		e.plan.FromPython = o.isFromPython(file)
		e.plan.Rollouts = o.rollouts
		e.dir = dir
		if o.owner != nil {
			e.plan.Workers = o.owner.Beside()
		}
		result, err := e.play(ctx, nil, newProgress(io.Discard, true), flags)
		err = brokenAdviceForTraining().addTo(err) // in the place of the flags of focus eval
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		report = evaluate.Report{Above: flags.above, Played: e.played, Run: dir, Results: []evaluate.Result{*result}}
		report.SetWarnings(notice.Scrubbed(e.plan.Warnings.All(), secret.Of(e.plan.Hiding(ctx)).Scrub))
		line = evaluationLine(report, asked)
		line.Own = e.hasOwnTasks
		return nil
	})
	return report, line, err
}

// pollUntil returns when a condition holds or ctx has ended.
func pollUntil(ctx context.Context, holds func() bool) {
	for ctx.Err() == nil && !holds() {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}
