package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"focus/cmd/internal/cli/bench"
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/policy"
	"focus/policy/render"
	"focus/policy/tinylm"
	"focus/rollout"
)

// measureTurns compares short turns with the raw client, and plays a job without a server.
func (o *benchOptions) measureTurns(ctx context.Context, report *benchReport) error {
	for _, n := range []int{128, 8192} {
		cmp, err := bench.Wire(ctx, bench.WireConfig{
			PromptIDs: n, Concurrency: o.concurrency, Server: o.StartFakeServer,
			Plan: bench.Plan{Turns: max(1, o.turns*512/(512+n/4)), Rounds: o.rounds},
		})
		if err != nil {
			return err
		}
		report.Comparisons = append(report.Comparisons, cmp)
	}
	for range o.Repeats {
		p, err := inProcess(ctx, max(1, o.turns/2), o.concurrency)
		if err != nil {
			return err
		}
		report.InProcess = append(report.InProcess, p)
	}
	return nil
}

// inProcessRun is one whole job with a policy that replies at once.
type inProcessRun struct {
	Turns          int64   `json:"turns"`
	Rollouts       int     `json:"rollouts"`
	Seconds        float64 `json:"seconds"`
	TurnsPerSecond float64 `json:"turns_per_second"`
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
env: {kind: calculator}
policy: {kind: instant}
search: {kind: group, size: 8}
agent: {max_steps: 4}
`

// inProcess plays benchJob and removes its files.
func inProcess(ctx context.Context, tasks, concurrency int) (out inProcessRun, err error) {
	dir, err := os.MkdirTemp("", "focus-bench-")
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	r := kinds.Builtin()
	kinds.RegisterPolicy(r, "instant", "a policy that replies at once", func(struct{}) (policy.Policy, error) { return newInstant() })
	plan, err := job.Parse(r, "bench", []byte(benchJob), []string{fmt.Sprint("tasks.count=", tasks), fmt.Sprintf("run.concurrency=%d", max(1, concurrency))})
	if err != nil {
		return out, err
	}
	sum, err := plan.Run(ctx, job.Options{Out: filepath.Join(dir, "run")})
	if err != nil {
		return out, err
	}
	return inProcessRun{sum.Turns, sum.Finished, sum.Elapsed, rate(sum.Turns, sum.Elapsed)}, nil
}
