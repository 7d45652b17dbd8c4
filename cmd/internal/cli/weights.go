package cli

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/policy"
	"focus/rollout"
)

func weightsCommand(r *job.Registry) *cobra.Command {
	var w rundir.Weights
	var out string
	var set []string
	c := &cobra.Command{
		Use:   "weights JOB CHECKPOINT --version V",
		Short: "Load new weights into the policy of a job, also while it runs",
		Long: `Weights examines the folder CHECKPOINT, then pauses every server of the job, loads the folder,
names the weights, compares their checksums, resumes, and checks the logprobs of a fixed text.
It wakes a server that sleeps. The servers must be able to read the folder under the same path.
A running job goes on, and records the version of each token.

The embedded policy is inside the process of focus run: give the same --out as there.

Exit codes: 0 every replica has the weights; 1 some do not; 2 refused, and nothing was changed.`,
		Example: "  focus weights job.yaml checkpoints/step-3 --version step-3",
		Args:    exactly(2, "a job file and the folder of a checkpoint"),
		RunE: func(c *cobra.Command, args []string) error {
			if w.Version == "" {
				return refused(errors.New("--version: missing; give the new weights a name, such as step-3"))
			}
			plan, err := job.Load(r, args[0], set)
			if err != nil {
				return refused(err)
			}
			w.Checkpoint, err = filepath.Abs(args[1])
			if err != nil {
				return refused(err)
			}
			// The first signal does not leave servers paused. The second one ends the process.
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop)
			if usesLocalEngine(r, plan.Config.Policy) {
				err = offerWeights(ctx, plan.Out(out), w)
			} else {
				err = sendWeights(ctx, c, r, plan, w)
			}
			if err == nil {
				c.Printf("the policy has version %s\n", w.Version)
			}
			return err
		},
	}
	c.Flags().StringVar((*string)(&w.Version), "version", "", "the `name` of the new weights, which the training sequences record")
	c.Flags().StringVarP(&out, "out", "o", "", "for the embedded policy: the `folder` of the running job, instead of output.dir")
	c.Flags().StringArrayVar(&set, "set", nil, "change a key of the job, `key.path=value`; can be repeated")
	return c
}

func offerWeights(ctx context.Context, dir string, w rundir.Weights) error {
	if !rundir.Running(dir) {
		return refused(fmt.Errorf("the embedded policy is inside a running job, and none is running in %q: give its folder with --out, or start one with --set policy.model=%s", dir, w.Checkpoint))
	}
	return refused(w.Offer(ctx, dir))
}

// weightsUpdater is a policy that reports each step of an update as a line.
type weightsUpdater interface {
	UpdateWeights(ctx context.Context, checkpoint string, version rollout.PolicyVersion, report func(string)) error
}

func loadWeights(ctx context.Context, p policy.Policy, w rundir.Weights, report func(string)) error {
	if servers, ok := p.(weightsUpdater); ok {
		return servers.UpdateWeights(ctx, w.Checkpoint, w.Version, report)
	}
	can := p.Abilities()
	err := can.Control().LoadWeights(ctx, w.Checkpoint, w.Version)
	if errors.Is(err, policy.ErrUnimplemented) {
		return fmt.Errorf("a policy of kind %s cannot load weights; for vLLM or SGLang, use `kind: server`; %w", can.Description.Kind, policy.ErrWeightsKept)
	}
	return err
}

// sendWeights does not probe the policy, because a server that stayed paused would not answer.
func sendWeights(ctx context.Context, c *cobra.Command, r *job.Registry, plan *job.Plan, w rundir.Weights) error {
	ShowWarnings(c.ErrOrStderr(), plan.Warnings)
	p, err := r.Policies.Build(job.Deps{Context: ctx, Notice: c.ErrOrStderr(), Warnings: plan.Warnings}, plan.Config.Policy)
	if err != nil {
		return refused(err)
	}
	err = loadWeights(ctx, p, w, func(line string) { c.Println(safe(line)) })
	if can := p.Abilities(); can.Close != nil {
		err = errors.Join(err, can.Close())
	}
	if err != nil && !errors.Is(err, policy.ErrWeightsKept) {
		return &exit{ExitBroke, err}
	}
	return refused(err)
}
