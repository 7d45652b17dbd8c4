package cmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"focus/bench"
	"focus/bench/fake"
	"focus/internal/job"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/rollout"
)

// fakeServer is the command that `focus bench` starts as its server.
const fakeServer = "fake-server"

func benchCommand() *cobra.Command {
	var asJSON bool
	var rounds, turns, concurrency int
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure the speed of focus on this machine",
		Long: `Bench measures how many turns per second focus plays, in two ways.

First it starts a fake vLLM server in another process. focus and a plain Go HTTP client
take turns to send the same requests to it, with prompts of 128 and of 8,192 tokens. The
client does not check the replies, so it shows how fast focus could be at best.

Then it plays a whole job in this process (calculator, tools, Arrow files) with a model
that replies at once.

Rates depend on the machine. Ratios can be compared between machines.`,
		Args: exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			for flag, v := range map[string]int{"rounds": rounds, "turns": turns, "concurrency": concurrency} {
				if v < 1 {
					return refused(fmt.Errorf("--%s is %d, must be at least 1", flag, v))
				}
			}
			report := benchReport{Report: bench.Report{Machine: bench.ThisMachine()}}
			for _, n := range []int{128, 8192} {
				cmp, err := bench.Wire(c.Context(), bench.WireConfig{
					PromptIDs: n, Concurrency: concurrency, Server: startFake,
					Plan: bench.Plan{Turns: max(1, turns*512/(512+n/4)), Rounds: rounds},
				})
				if err != nil {
					return &exit{ExitBroke, err}
				}
				report.Comparisons = append(report.Comparisons, cmp)
			}
			for range max(1, rounds/3) {
				p, err := inProcess(c.Context(), concurrency)
				if err != nil {
					return &exit{ExitBroke, err}
				}
				report.InProcess = append(report.InProcess, p)
			}
			if err := report.print(c, asJSON); err != nil {
				return &exit{ExitBroke, err}
			}
			return nil
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	c.Flags().IntVar(&rounds, "rounds", 9, "how often each program is measured")
	c.Flags().IntVar(&turns, "turns", 4000, "turns of each measurement with short prompts")
	c.Flags().IntVar(&concurrency, "concurrency", 64, "requests at the same time")
	c.AddCommand(benchTreesCommand(), benchTinylmCommand())
	return c
}

// benchReport holds the comparisons and the runs in this process.
type benchReport struct {
	bench.Report
	InProcess []inProcessRun `json:"in_process"`
}

// inProcessRun is one whole job with a policy that replies at once.
type inProcessRun struct {
	Turns          int64   `json:"turns"`
	Rollouts       int     `json:"rollouts"`
	Seconds        float64 `json:"seconds"`
	TurnsPerSecond float64 `json:"turns_per_second"`
}

func (r benchReport) print(c *cobra.Command, asJSON bool) error {
	if asJSON {
		return printJSON(c.OutOrStdout(), r)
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

// startFake runs this binary again as a fake server.
func startFake(ctx context.Context, args ...string) (*bench.Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	if _, err := exec.LookPath(self); err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	return bench.StartProcess(ctx, self, append([]string{fakeServer}, args...)...)
}

func fakeServerCommand() *cobra.Command {
	return &cobra.Command{
		Use:   fakeServer,
		Short: "Start a vLLM server without a model, to test a job",
		Long: `Fake-server is a vLLM server without a model. It answers /v1/completions with random token
ids, at once or after the latency that you set. It can also fail as real servers do. The
first line that it prints is its URL. GET /stats counts the requests that it got.

  focus fake-server --help`,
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
}

// instant is a policy that always gives the same reply, at once. It renders like tinylm.
type instant struct {
	*render.Chat
	reply rollout.Completion
}

func newInstant() (*instant, error) {
	chat, err := render.LoadFS(tinylm.Bundled(), render.Options{})
	if err != nil {
		return nil, err
	}
	ids := chat.Encode("<tool_call>\n{\"name\": \"calculator\", \"arguments\": {\"expression\": \"1+1\"}}\n</tool_call><|im_end|>")
	return &instant{chat, rollout.Completion{
		Tokens: ids, Logprobs: make([]float32, len(ids)), LogprobMode: rollout.LogprobsRaw,
		Finish: rollout.FinishStop, Matched: ids[len(ids)-1], Exact: true, CachedTokens: -1, Server: "instant",
		Versions: []rollout.VersionSpan{{Version: "instant", End: len(ids)}},
	}}, nil
}

func (p *instant) Generate(context.Context, policy.Prompt, rollout.SamplingParams) (rollout.Completion, error) {
	return p.reply, nil
}

func (p *instant) Version() rollout.PolicyVersion { return "instant" }

// benchJob has rollouts of four turns.
const benchJob = `
name: bench
tasks: {count: 2000}
env: {kind: calculator}
policy: {kind: instant}
search: {kind: group, size: 8}
agent: {max_steps: 4}
`

// inProcess plays benchJob and removes its files.
func inProcess(ctx context.Context, concurrency int) (out inProcessRun, err error) {
	dir, err := os.MkdirTemp("", "focus-bench-")
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	r := Builtin()
	RegisterPolicy(r, "instant", "a policy that replies at once", func(none) (policy.Policy, error) { return newInstant() })
	plan, err := job.Parse(r, "bench", []byte(benchJob), []string{fmt.Sprintf("run.concurrency=%d", max(1, concurrency))})
	if err != nil {
		return out, err
	}
	sum, err := plan.Run(ctx, job.Options{Out: filepath.Join(dir, "run")})
	if err != nil {
		return out, err
	}
	return inProcessRun{sum.Turns, sum.Finished, sum.Elapsed, rate(sum.Turns, sum.Elapsed)}, nil
}
