package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/bench"
	"focus/cmd/internal/cli/bench/batches"
	"focus/cmd/internal/cli/bench/harness"
	"focus/cmd/internal/cli/bench/wholejobs"
	"focus/internal/fake"
)

// fakeServer is the command that `focus bench` starts as its server.
const fakeServer = harness.FakeServerCommand

// benchTurns is the part of the bench that measures short turns.
const benchTurns = "turns"

// benchOptions are the flags of focus bench.
type benchOptions struct {
	wholejobs.Config
	speed                      float64
	asJSON                     bool
	rounds, turns, concurrency int
}

func benchCommand() *cobra.Command {
	var o benchOptions
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure the speed of focus on this machine",
		Long: `Bench first measures the time of a batch on simulated GPUs, over a bound that no client can beat.
Beside focus runs a plain loop that starts everything at once, also through vllm-router if that is
installed. The loop also runs behind a semaphore, with up to seven limits side by side, and the
fastest is shown. focus gets no limit: it must find one by itself. At --scale 1 the parts are:

  gpu-agent      256 rollouts of about 30 turns with a slow tool, on 2 GPUs
  gpu-reasoning  1,024 replies with a long tail, on 4 GPUs
  gpu-tree       256 trees of up to 8 such replies, on 4 GPUs
  gpu-folds      the agent job, folded at 8,192 tokens

It then runs whole jobs against a fake vLLM server, and reports generated tokens per CPU second,
peak memory and bytes a token. Python workers are included:

  reasoning  4,096 replies of about 4,000 tokens, scored in Python
  agent      1,024 rollouts of 30 turns with a Python environment
  tree       128 trees of 16 such replies, which branch every 512 tokens
  folds      512 rollouts of the agent job, folded at 4,096 tokens
  methods    256 such rollouts, with a context manager, a search and a reward in Python
  turns      short turns with prompts of 128 and 8,192 tokens, and a job without a server
  in-flight  20,000 rollouts at the same time against 2,000
  tasks      1,280 tasks of the reasoning job against 128
  pictures   1,000 rollouts of 20 screenshots against a tenth of them, and against none;
             it uses the embedded tokenizer, and 3.4 GB in TMPDIR

Peers take turns with focus. The raw client only sends requests and reads bytes, so it is the
limit. A plain Python loop and verifiers run the first two jobs, if they are installed.

Rates depend on the machine. Ratios can be compared between machines.`,
		Example: "  focus bench\n  focus bench --only gpu-agent --scale 1 --python venv/router/bin/python\n  focus bench --only agent --scale 1 --python venv/loop/bin/python\n  focus bench --only in-flight,tasks --scale 1",
		Args:    exactly(0, "none"),
		RunE:    func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	f := c.Flags()
	f.BoolVar(&o.asJSON, "json", false, "print as JSON")
	f.StringSliceVar(&o.Parts, "only", append(batches.Parts(), "reasoning", "agent", "tree", "folds", "methods", benchTurns), "the `parts` to measure")
	f.StringSliceVar(&o.Peers, "peers", benchPeers(), "the `players` beside focus; can be empty")
	f.StringVar(&o.Tokenizer, "tokenizer", "", "the name or folder of a `model` (default "+wholejobs.DefaultTokenizer+", or the embedded one if that cannot be downloaded)")
	f.StringArrayVar(&o.Pythons, "python", nil, "an `interpreter` that has the packages of a peer; can be repeated")
	f.Float64Var(&o.Scale, "scale", 0.25, "multiplies the tasks of each job, and the caches of simulated GPUs")
	f.Float64Var(&o.speed, "speed", 10, "simulated seconds of a GPU in a real one")
	f.Float64Var(&o.VerifiersShare, "verifiers-share", 0.0625, "the share of these tasks that verifiers runs")
	f.IntVar(&o.Repeats, "repeats", 0, "how often each whole job is run (default a third of --rounds)")
	f.DurationVar(&o.Latency, "latency", 100*time.Millisecond, "how long the server takes for a reply of a job")
	f.StringArrayVar(&o.Set, "set", nil, "override a key of the jobs of focus, `a.b=value`; can be repeated")
	f.IntVar(&o.rounds, "rounds", 9, "how often short turns are measured")
	f.IntVar(&o.turns, "turns", 4000, "turns of each measurement with short prompts")
	f.IntVar(&o.concurrency, "concurrency", 64, "short turns at the same time")
	c.AddCommand(benchTreesCommand(), benchTinylmCommand())
	return c
}

func benchPeers() []string { return append(wholejobs.Peers(), batches.Router) }

func (o *benchOptions) validate() (err error) {
	require := func(ok bool, format string, args ...any) {
		if !ok {
			err = errors.Join(err, fmt.Errorf(format, args...))
		}
	}
	for flag, v := range map[string]int{"rounds": o.rounds, "turns": o.turns, "concurrency": o.concurrency, "repeats": o.Repeats} {
		require(v >= 1, "--%s is %d, must be at least 1", flag, v)
	}
	require(o.Scale > 0 && o.Scale <= 100, "--scale is %g, must be above 0 and at most 100", o.Scale)
	require(o.VerifiersShare > 0 && o.VerifiersShare <= 1, "--verifiers-share is %g, must be above 0 and at most 1", o.VerifiersShare)
	require(o.Latency >= 0, "--latency is %s, must not be negative", o.Latency)
	require(o.speed >= 1 && o.speed <= 1000, "--speed is %g, must be from 1 to 1000", o.speed)
	parts := slices.Concat(batches.Parts(), wholejobs.Jobs(), []string{benchTurns})
	require(len(o.Parts) > 0, "--only is empty; choose from %s", strings.Join(parts, ", "))
	for _, name := range o.Parts {
		require(slices.Contains(parts, name), "--only: there is no part %q; choose from %s", name, strings.Join(parts, ", "))
	}
	for _, name := range o.Peers {
		require(slices.Contains(benchPeers(), name), "--peers: there is no peer %q; choose from %s", name, strings.Join(benchPeers(), ", "))
	}
	for _, python := range o.Pythons {
		_, missing := exec.LookPath(python)
		require(missing == nil, "--python: %v", missing)
	}
	return err
}

func (o *benchOptions) run(c *cobra.Command) (err error) {
	if o.Progress = c.ErrOrStderr(); !c.Flags().Changed("repeats") {
		o.Repeats = max(1, o.rounds/3)
	}
	if o.Program, err = os.Executable(); err != nil {
		return &exit{ExitBroke, fmt.Errorf("find this program: %w", err)}
	}
	if err := o.validate(); err != nil {
		return refused(err)
	}
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM) // so that the large files are removed
	defer stop()
	report := benchReport{Machine: bench.ThisMachine()}
	report.Batches, err = batches.Run(ctx, batches.Config{Config: o.Config.Config, Speed: o.speed})
	if err == nil {
		report.Whole, err = wholejobs.Run(ctx, o.Config)
	}
	if err == nil && slices.Contains(o.Parts, benchTurns) {
		err = o.measureTurns(ctx, &report)
	}
	if err == nil {
		err = report.print(c, o.asJSON)
	}
	switch {
	case ctx.Err() != nil:
		return &exit{ExitInterrupt, nil}
	case errors.Is(err, wholejobs.ErrTokenizer):
		return refused(err)
	case err != nil:
		return &exit{ExitBroke, err}
	}
	return nil
}

// benchReport holds the batches, the whole jobs, the comparisons and the runs in this process.
type benchReport struct {
	Batches batches.Report   `json:"batches"`
	Whole   wholejobs.Report `json:"whole_jobs"`
	bench.Report
	InProcess []inProcessRun `json:"in_process"`
}

func (r benchReport) print(c *cobra.Command, asJSON bool) error {
	if asJSON {
		return printJSON(c.OutOrStdout(), r)
	}
	if _, err := fmt.Fprint(c.OutOrStdout(), r.Batches.Text(), r.Whole.Text()); err != nil {
		return err
	}
	if err := r.WriteText(c.OutOrStdout()); err != nil {
		return err
	}
	for _, p := range r.InProcess {
		if _, err := fmt.Fprintf(c.OutOrStdout(), "whole job in one process: %.0f turns/s (%d turns of %d rollouts in %.2f s, files written)\n", p.TurnsPerSecond, p.Turns, p.Rollouts, p.Seconds); err != nil {
			return err
		}
	}
	return nil
}

func fakeServerCommand() *cobra.Command {
	c := &cobra.Command{
		Use:                fakeServer,
		Short:              "Start a vLLM server without a model, to test a job",
		DisableFlagParsing: true,
		RunE: func(c *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			if code := fake.Main(ctx, args, c.OutOrStdout(), c.ErrOrStderr()); code != 0 {
				return &exit{code, nil}
			}
			return nil
		},
	}
	// The server reads its flags itself, so it also writes their help.
	c.SetHelpFunc(func(c *cobra.Command, _ []string) {
		fake.Main(c.Root().Context(), []string{"--help"}, c.OutOrStdout(), c.ErrOrStderr())
	})
	return c
}
