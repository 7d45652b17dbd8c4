package cluster

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/e2e/backendtest"
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/config"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

var token = queue.Access{Token: "right-token"}

// answer depends only on the seed of the request.
func answer(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	call := fmt.Sprintf(`{"name": "submit", "arguments": {"answer": %d}}`, c.Sampling.Seed%50)
	if c.Sampling.Seed%3 == 0 {
		call = `{"name": "calculator", "arguments": {"expression": "1+1"}}`
	}
	return append(scripted.Encode("<tool_call>\n"+call+"\n</tool_call>"), scripted.IMEnd), nil
}

// stalling answers n requests. Then it closes the channel and answers no more.
func stalling(n int64) (scripted.Script, chan struct{}) {
	stalled := make(chan struct{})
	return func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N < n {
			return answer(ctx, c)
		} else if c.N == n {
			close(stalled)
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}, stalled
}

type named struct{ *scripted.Policy }

func (p named) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	backendtest.Override(&can).SetVersion = p.SetVersion
	backendtest.Override(&can).Lineage = func() policy.Lineage {
		return policy.Lineage{Name: "inherited", Missed: map[string]string{"a": ""}, First: policy.Labelled{Logprobs: policy.Logprobs{-1}}}
	}
	return can
}

func registry(script scripted.Script) *job.Registry {
	return registryWith(func() policy.Policy { return named{scripted.New(script)} })
}

func registryWith(newPolicy func() policy.Policy) *job.Registry {
	type keys struct {
		APIKey string `yaml:"api_key"`
	}
	r := job.NewRegistry()
	config.Register(&r.Envs, "calculator", "", func(_ job.Deps, c calculator.Config) (env.Env, error) { return calculator.New(c) })
	config.Register(&r.Policies, "model", "", func(_ job.Deps, k keys) (policy.Policy, error) {
		if k.APIKey != "" && k.APIKey != "open: sesame" {
			return nil, fmt.Errorf("wrong key")
		}
		return newPolicy(), nil
	})
	config.Register(&r.Managers, "append_only", "", func(job.Deps, none) (contexts.Manager, error) { return contexts.AppendOnly{}, nil })
	config.Register(&r.Strategies, "group", "", func(job.Deps, none) (search.Strategy, error) { return search.Group{Size: 2}.Strategy(), nil })
	config.Register(&r.Estimators, "rloo", "", func(job.Deps, none) (job.Estimator, error) {
		return job.EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}, nil), nil
	})
	return r
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func plan(script scripted.Script, set ...string) *job.Plan {
	const text = "{tasks: {count: 12}, env: calculator, policy: {kind: model}, search: group, run: {concurrency: 1}}"
	return must(job.Parse(registry(script), "job.yaml", []byte(text), set))
}

// alone plays the job on one machine.
func alone(t *testing.T, set ...string) job.Summary {
	return must(plan(answer, set...).Run(t.Context(), job.Options{Out: t.TempDir()}))
}

// process is an owner or a worker in the background.
type process[T any] struct {
	stop context.CancelFunc
	wait func() (T, error)
}

func spawn[T any](t *testing.T, run func(context.Context) (T, error)) process[T] {
	ctx, stop := context.WithCancel(t.Context())
	p := process[T]{stop, sync.OnceValues(func() (T, error) { return run(ctx) })}
	go func() { _, _ = p.wait() }()
	t.Cleanup(func() { _, _ = p.wait() })
	return p
}

// server starts a queue that outlives its owners.
func server(t *testing.T) *queue.Queue {
	q := must(queue.Listen("127.0.0.1:0", t.TempDir(), token))
	t.Cleanup(q.Close)
	return q
}

// startOwner starts an owner and waits until workers can join. Give its plan no script: it must not sample.
func startOwner(t *testing.T, c Config, p *job.Plan, options job.Options) (*Owner, process[job.Summary]) {
	c.Access = token
	o := NewOwner(c)
	p.Workers = o
	if options.Out == "" {
		options.Out = t.TempDir()
	}
	running, ended := context.WithCancelCause(t.Context())
	run := spawn(t, func(ctx context.Context) (job.Summary, error) {
		sum, err := p.Run(ctx, options)
		ended(err)
		return sum, err
	})
	hasBegun := false
	_ = o.await(running, func() bool { return o.play != nil }) // a short run can end before this sees it
	o.change(func() { hasBegun = o.play != nil })
	require.True(t, hasBegun, "the owner has ended before workers could join: %v", context.Cause(running))
	return o, run
}

func until(t *testing.T, o *Owner, holds func() bool) {
	require.NoError(t, o.await(t.Context(), holds))
}

func startWorker(t *testing.T, url string, script scripted.Script, set ...string) process[Worked] {
	return startWorkerWith(t, url, registry(script), set...)
}

func startWorkerWith(t *testing.T, url string, r *job.Registry, set ...string) process[Worked] {
	c := WorkerConfig{URL: url, Access: token, Registry: r, Dir: t.TempDir(), Set: set, Wait: time.Hour, Notice: io.Discard}
	return spawn(t, func(ctx context.Context) (Worked, error) { return Work(ctx, c) })
}

func sameRun(t *testing.T, want, got job.Summary) {
	t.Helper()
	require.NotEmpty(t, want.Verified.Digest)
	require.Equal(t, want.Verified.Digest, got.Verified.Digest)
	require.Equal(t, want.Seconds.Rollouts, got.Seconds.Rollouts)
	want.Seconds = got.Seconds // the times differ between equal runs
	require.Equal(t, want.Tally, got.Tally)
	require.Equal(t, want.Written, got.Written)
}
