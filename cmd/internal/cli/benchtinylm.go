package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"focus/cmd/internal/cli/bench"
	"focus/cmd/internal/cli/bench/harness"
	"focus/cmd/internal/cli/bench/measure"
	"focus/cmd/internal/job"
)

// tinylmJobs are the ways in which the job is played, each with its further arguments.
var tinylmJobs = []struct {
	title string
	args  []string
}{
	{"every position computed", []string{"--set", "policy={kind: tinylm, engine: {cache_bytes: -1}}"}},
	{"prefixes shared", nil},
}

func benchTinylmCommand() *cobra.Command {
	var file, against string
	var tasks, rounds int
	var asJSON bool
	c := &cobra.Command{
		Use:   "tinylm",
		Short: "Compare the speed of the embedded model with another build of focus",
		Long: `Tinylm runs the same job alternately with this program and with another build of focus, or
with this program without AVX2 instructions. It prints how many times as many tokens a
second this program generates.

It does so twice: first without a prefix cache, which compares the arithmetic alone, and
then with it, which compares whole jobs.`,
		Example: "  focus bench tinylm --against path/to/an/older/focus",
		Args:    exactly(0, "none"),
		RunE: func(c *cobra.Command, _ []string) error {
			if tasks < 1 || rounds < 1 {
				return refused(fmt.Errorf("--tasks is %d and --rounds is %d, must be at least 1", tasks, rounds))
			}
			self, err := os.Executable()
			if err != nil {
				return &exit{ExitBroke, fmt.Errorf("find this program: %w", err)}
			}
			base := player{program: against}
			if against == "" {
				if runtime.GOARCH != "amd64" {
					return refused(errors.New("--against: name another build; only on amd64 can this one do without AVX2"))
				}
				base = player{program: self, env: "GODEBUG=cpu.avx2=off"}
			}
			report := tinylmReport{Machine: bench.ThisMachine(), Rounds: rounds}
			for _, j := range tinylmJobs {
				args := append([]string{"run", file, "--set", fmt.Sprintf("tasks.count=%d", tasks)}, j.args...)
				r, err := comparePlayers(c.Context(), rounds, args, player{program: self}, base)
				if err != nil {
					return &exit{ExitBroke, err}
				}
				r.Job = j.title
				report.Ratios = append(report.Ratios, r)
			}
			write := report.text
			if asJSON {
				write = report.json
			}
			if err := write(c.OutOrStdout()); err != nil {
				return &exit{ExitBroke, err}
			}
			return nil
		},
	}
	c.Flags().StringVar(&file, "job", "examples/quickstart.yaml", "the job `file`")
	c.Flags().StringVar(&against, "against", "", "another build of focus, a `program`; default: this one without AVX2 instructions")
	c.Flags().IntVar(&tasks, "tasks", 8, "tasks of each measurement")
	c.Flags().IntVar(&rounds, "rounds", 3, "how often each program is measured")
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	return c
}

type tinylmReport struct {
	Machine bench.Machine `json:"machine"`
	Rounds  int           `json:"rounds"`
	Ratios  []speedRatio  `json:"ratios"`
}

// speedRatio is how many times as fast this program plays a job as the other one.
type speedRatio struct {
	Job  string       `json:"job"`
	Time bench.Spread `json:"tokens_per_second"`
	CPU  bench.Spread `json:"tokens_per_cpu_second"`
}

func (r tinylmReport) json(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(r)
}

func (r tinylmReport) text(w io.Writer) error {
	tab := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(tab, "times as fast as the other program (%d rounds; median, min … max)\n", r.Rounds)
	fmt.Fprintln(tab, "\ttokens/s\ttokens/CPU-second")
	cell := func(s bench.Spread) string { return measure.Range(2, s.Median, s.Min, s.Max) }
	for _, s := range r.Ratios {
		fmt.Fprintf(tab, "%s\t%s\t%s\n", s.Job, cell(s.Time), cell(s.CPU))
	}
	return tab.Flush()
}

// player is a program that plays jobs, with an environment variable of its own.
type player struct{ program, env string }

// speed is in tokens per second of the clock and of CPU time.
type speed struct{ time, cpu float64 }

// play plays the job of args once.
func (p player) play(ctx context.Context, args []string) (s speed, err error) {
	dir, err := os.MkdirTemp("", "focus-bench-")
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	args = append(args[:len(args):len(args)], "--json", "--quiet", "--out", filepath.Join(dir, "run"))
	var sum job.Summary
	used, err := harness.Command{Program: p.program, Args: args, Env: []string{p.env}}.Run(ctx, &sum)
	if err != nil {
		return s, fmt.Errorf("%s: %w", p.program, err)
	}
	if sum.Tokens == 0 || used.Wall <= 0 || used.CPU <= 0 {
		return s, fmt.Errorf("%s generated %d tokens in %.3gs, with %.3gs of CPU time: nothing to compare", p.program, sum.Tokens, used.Wall, used.CPU)
	}
	return speed{float64(sum.Tokens) / used.Wall, float64(sum.Tokens) / used.CPU}, nil
}

// comparePlayers plays the job of args with both programs in every round. Each one's speed comes from its own tokens:
// two builds may generate different replies.
func comparePlayers(ctx context.Context, rounds int, args []string, of, over player) (speedRatio, error) {
	var inTime, inCPU []float64
	for range rounds {
		a, err := of.play(ctx, args)
		if err != nil {
			return speedRatio{}, err
		}
		b, err := over.play(ctx, args)
		if err != nil {
			return speedRatio{}, err
		}
		inTime, inCPU = append(inTime, a.time/b.time), append(inCPU, a.cpu/b.cpu)
	}
	return speedRatio{Time: bench.SpreadOf(inTime), CPU: bench.SpreadOf(inCPU)}, nil
}
