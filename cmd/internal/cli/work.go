package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/metrics"
	"focus/cmd/internal/cluster"
	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/policy"
)

func workCommand(r *job.Registry) *cobra.Command {
	o := cluster.WorkerConfig{Registry: r}
	var watched monitoring
	c := &cobra.Command{
		Use:   "work URL",
		Short: "Generate rollouts as a worker of a run on another machine",
		Long: `Work joins a run that was started with --listen or --queue, and runs its tasks until it is
complete. It gets the job, the tokenizer and your Python files from the coordinator of the run, and runs
that code. The token of the queue comes from ` + queue.TokenVariable + `.

Ctrl-C or SIGTERM hands its tasks back at once. "focus help operation" has more.`,
		Example: "  focus work nats://127.0.0.1:4222\n  focus work tls://head:4222 --tls-ca ca.pem --set run.concurrency=64",
		Args:    exactly(1, "the address of the queue, for example: focus work nats://127.0.0.1:4222"),
		RunE: func(c *cobra.Command, args []string) error {
			useLogFormat(c, watched.logFormat)
			if err := cmp.Or(watched.check(), checkWorkerKeys(o.Set)); err != nil {
				return refused(err)
			}
			o.URL = args[0]
			o.Notice = c.ErrOrStderr()
			o.Warnings = new(notice.Channel)
			ShowWarnings(o.Notice, o.Warnings)
			o.Access.Token = queueToken(c)
			process := metrics.New("work", secret.Of(c.Context()))
			process.Watch(cluster.Activity{})
			o.Watch = process.Watch
			o.Warnings.Listen(process.Warn)
			endMetrics, err := serveMetrics(watched.metrics, process, o.Notice)
			if err != nil {
				return refused(err)
			}
			defer endMetrics()
			return work(c.Context(), o)
		},
	}
	f := c.Flags()
	f.StringArrayVar(&o.Set, "set", nil, "override a key that does not change the training sequences, `a.b=value`; can be repeated")
	f.StringVar(&o.Dir, "dir", "", "keep replies and the coordinator's files in this `folder`, instead of one in the user's cache")
	f.StringVar(&o.Name, "name", "", "the `name` of this worker in reports, instead of that of the machine")
	f.DurationVar(&o.Wait, "wait", wiring.DefaultOutageWait, "how long to wait for a coordinator that does not answer")
	f.BoolVar(&o.Access.Unencrypted, "unencrypted", false, "join a queue on another machine without TLS, in a private network")
	accessFlags(c, &o.Access)
	watched.addFlags(c)
	return withProfile(c)
}

func work(ctx context.Context, o cluster.WorkerConfig) error {
	ctx, release := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer release()
	done, err := cluster.Work(ctx, o)
	if errors.As(err, new(cluster.UnfitError)) {
		return refused(err)
	}
	_, _ = fmt.Fprintf(o.Notice, "%d groups; %d replies from the log, %d from the model\n", done.Groups, done.Replies.Replayed, done.Replies.Asked)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return &exit{ExitInterrupt, nil}
	case errors.Is(err, policy.ErrNoPictures):
		return refused(err)
	case errors.Is(err, cluster.ErrNoOwner), errors.As(err, new(*engine.GaveUpError)):
		return &exit{ExitGaveUp, err}
	}
	return &exit{ExitBroke, err}
}

// workersText sums up the workers of a run.
func workersText(all []rundir.Worker) string {
	least := all[0].Groups
	most := 0
	states := map[string]int{}
	for _, w := range all {
		least = min(least, w.Groups)
		most = max(most, w.Groups)
		states[w.State]++
	}
	text := fmt.Sprintf("%d since the last start, with %d to %d groups each", len(all), least, most)
	delete(states, "left")
	if len(states) > 0 {
		text += "; " + causes(states)
	}
	return text
}

func accessFlags(c *cobra.Command, a *queue.Access) {
	f := c.Flags()
	f.StringVar(&a.Creds, "creds", "", "connect to the queue with this `file` of NATS credentials, instead of "+queue.TokenVariable)
	f.StringVar(&a.Cert, "tls-cert", "", "the `file` with the certificate that this process shows on the queue")
	f.StringVar(&a.Key, "tls-key", "", "the `file` with the key of --tls-cert")
	f.StringVar(&a.CA, "tls-ca", "", "trust a queue whose certificate is signed by the one in this `file`")
}

// queueToken returns the token, and hides it in all that the command prints. Environments do not inherit
// it, because they can run what the model writes.
func queueToken(c *cobra.Command) string {
	token := secret.Getenv(queue.TokenVariable)
	_ = os.Unsetenv(queue.TokenVariable) // the name is valid
	secret.With(c.Context(), token)
	return token
}

// ownerFlags adds the flags with which workers play a job.
func ownerFlags(c *cobra.Command, o *cluster.Config) {
	c.Flags().StringVar(&o.Listen, "listen", "", "let workers run the job, and start their queue at this `host:port`")
	c.Flags().StringVar(&o.URL, "queue", "", "let workers run the job, over the NATS server at this `url`; for a cluster, list its nodes with commas")
	notTogether(c, "listen", "queue")
	accessFlags(c, &o.Access)
}

// newOwner returns nil for a job on one machine.
func newOwner(c *cobra.Command, o cluster.Config) *cluster.Owner {
	if o.Listen == "" && o.URL == "" {
		return nil
	}
	o.Access.Token = queueToken(c)
	o.Ready = func(url string) { c.PrintErrln("workers join with: focus work", url) }
	return cluster.NewOwner(o)
}
