package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/metrics"
	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/internal/fault/secret"
)

// monitoring has the flags with which a cluster watches a process. They take precedence over the keys of a job.
type monitoring struct {
	metrics   string
	logFormat job.LogFormat
}

func (m *monitoring) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&m.metrics, "metrics", "", "serve /metrics for Prometheus and /healthz, without a key, at this `host:port`")
	c.Flags().StringVar((*string)(&m.logFormat), logFormatFlag, "", "write standard error in this `format`: text, or json with times and levels")
}

func (m monitoring) check() error {
	if err := m.logFormat.Validate(); err != nil {
		return fmt.Errorf("--%s: %w", logFormatFlag, err)
	}
	if err := job.CheckMetricsAddress(m.metrics); err != nil {
		return fmt.Errorf("--metrics: %w", err)
	}
	return nil
}

// checkWorkerKeys refuses the keys that a worker would ignore. It needs their values before it has a job.
func checkWorkerKeys(set []string) error {
	flags := map[string]string{"run.metrics": "--metrics", "run.log_format": "--" + logFormatFlag}
	for _, override := range set {
		key, _, _ := strings.Cut(override, "=")
		if flag, ok := flags[key]; ok {
			return fmt.Errorf("--set %s: give a worker the flag %s instead", key, flag)
		}
	}
	return nil
}

// beginLog chooses the format of standard error before the job is loaded, so that its mistakes have that format too.
func (m monitoring) beginLog(c *cobra.Command, r *job.Registry, file string, set []string) {
	useLogFormat(c, cmp.Or(m.logFormat, job.LogFormatOf(r, file, set)))
}

// load reads a job and applies the flags. They are no overrides, because those would change the id of the run.
func (m monitoring) load(r *job.Registry, file string, set []string) (*job.Plan, error) {
	if err := m.check(); err != nil {
		return nil, err
	}
	plan, err := job.Load(r, file, set)
	if err != nil {
		return nil, err
	}
	run := &plan.Config.Run
	run.Metrics = cmp.Or(m.metrics, run.Metrics)
	run.LogFormat = cmp.Or(m.logFormat, run.LogFormat)
	return plan, nil
}

// serveMetrics serves the routes of a process until end is called. Without an address it does nothing.
func serveMetrics(address string, process *metrics.Process, log io.Writer) (end func(), err error) {
	if address == "" {
		return func() {}, nil
	}
	server, err := metrics.Listen(address, process)
	if err != nil {
		return func() {}, fmt.Errorf("serve the metrics: %w: choose another address with --metrics or run.metrics", err)
	}
	_, _ = fmt.Fprintf(log, "metrics are at %s/metrics\n", server.URL) // a job needs no reader
	return server.Close, nil
}

// reportingTo passes the warnings and the progress of a job to a process. It returns the options for the run.
func reportingTo(process *metrics.Process, plan *job.Plan, o job.Options) job.Options {
	plan.Warnings.Listen(process.Warn)
	o.Began = process.Began
	show := o.Report
	o.Report = func(now rundir.Progress) {
		process.Report(now)
		if show != nil {
			show(now)
		}
	}
	return o
}

// RunWithMetrics is [job.Plan.Run] for a job without a trainer. It serves the job's run.metrics meanwhile, and prints
// their address to log.
func RunWithMetrics(ctx context.Context, plan *job.Plan, o job.Options, log io.Writer) (job.Summary, error) {
	process := metrics.New("run", secret.Of(ctx))
	end, err := serveMetrics(plan.Config.Run.Metrics, process, log)
	if err != nil {
		return job.Summary{}, job.Refused(err)
	}
	defer end()
	return plan.Run(ctx, reportingTo(process, plan, o))
}

// failure returns the error of a job, or nil if it was only stopped.
func failure(err error) error {
	if errors.Is(err, job.ErrStopped) {
		return nil
	}
	return err
}
