package training

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

// model is a policy that keeps its weights from one job to the next, as a server does.
type model struct {
	*scripted.Policy
	replies atomic.Int64
	// failure is what an update returns after it has changed the weights.
	failure error
	// more adds abilities.
	more func(*policy.Abilities)
}

func newModel() *model {
	m := &model{}
	m.Policy = scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		select {
		case <-time.After(100 * time.Millisecond << (uint64(c.Sampling.Seed) % 5)):
		case <-ctx.Done():
		}
		m.replies.Add(1)
		call := `{"name": "submit", "arguments": {"answer": 1}}`
		if c.Sampling.Seed%3 == 0 {
			call = `{"name": "calculator", "arguments": {"expression": "1+1"}}`
		}
		return append(scripted.Encode("<tool_call>\n"+call+"\n</tool_call>"), scripted.IMEnd), ctx.Err()
	})
	return m
}

func (m *model) Abilities() policy.Abilities {
	can := m.Policy.Abilities()
	can.Reproducible = false
	backend := backendtest.Override(&can)
	backend.SetVersion = m.SetVersion
	backend.LoadWeights = func(_ context.Context, _ string, v rollout.PolicyVersion) error { m.SetVersion(v); return m.failure }
	if m.more != nil {
		m.more(&can)
	}
	return can
}

func registry(m *model) *job.Registry {
	type none struct{}
	r := job.NewRegistry()
	config.Register(&r.Envs, "calculator", "", func(_ job.Deps, c calculator.Config) (env.Env, error) { return calculator.New(c) })
	config.Register(&r.Policies, "model", "", func(job.Deps, none) (policy.Policy, error) { return m, nil })
	config.Register(&r.Managers, "append_only", "", func(job.Deps, none) (contexts.Manager, error) { return contexts.AppendOnly{}, nil })
	config.Register(&r.Strategies, "group", "", func(job.Deps, none) (search.Strategy, error) { return search.Group{Size: 2}.Strategy(), nil })
	config.Register(&r.Estimators, "rloo", "", func(job.Deps, none) (job.Estimator, error) {
		return job.EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}, nil), nil
	})
	return r
}

func plan(t *testing.T, m *model, set ...string) *job.Plan {
	p, err := job.Parse(registry(m), "job.yaml", []byte("{tasks: {count: 24}, env: calculator, policy: model, search: group}"), set)
	require.NoError(t, err)
	return p
}

// start starts or continues a job in dir. It runs until end is called or the test ends.
func start(t *testing.T, m *model, dir string, staleness int, set ...string) (s *Session, end func()) {
	return startWith(t, Config{MaxStaleness: staleness, Version: "0"}, m, dir, set...)
}

func startWith(t *testing.T, c Config, m *model, dir string, set ...string) (s *Session, end func()) {
	return startPlan(t, c, plan(t, m, set...), dir)
}

func startPlan(t *testing.T, c Config, p *job.Plan, dir string) (s *Session, end func()) {
	s = New(c)
	p.Mode = job.Trainer{Driver: s}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		_, err := p.Run(ctx, job.Options{Out: dir, Resume: true, Stop: ctx.Done()})
		assert.NoError(t, err)
		s.End(err)
	})
	end = func() { cancel(); running.Wait() }
	t.Cleanup(end)
	return s, end
}

func take(t *testing.T, s *Session, groups int) *Batch {
	t.Helper()
	b, err := s.Batch(t.Context(), groups)
	require.NoError(t, err)
	return b
}

// delivered has the ids of the tasks that a trainer got.
type delivered []string

// add reads batches as a client does, and returns the versions of their spans. No task may come twice.
func (d *delivered) add(t *testing.T, batches ...*Batch) (versions []int) {
	t.Helper()
	for _, b := range batches {
		parts, err := b.Stream()
		require.NoError(t, err)
		r, err := ipc.NewReader(bytes.NewReader(slices.Concat(parts...)))
		require.NoError(t, err)
		for r.Next() {
			task := r.Record().Column(r.Schema().FieldIndices("task_id")[0]).ValueStr(0)
			require.NotContains(t, *d, task)
			*d = append(*d, task)
			spans := r.Record().Column(r.Schema().FieldIndices("span_version")[0]).(*array.List).ListValues()
			for i := range spans.Len() {
				if v, err := strconv.Atoi(spans.ValueStr(i)); err == nil {
					versions = append(versions, v)
				}
			}
		}
	}
	return versions
}
