package job

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

func TestMain(m *testing.M) {
	slowtest.CollectLess()
	goleak.VerifyTestMain(m)
}

type none struct{}

type groupConfig struct {
	Size int `yaml:"size"`
}

// registry has one kind for each section. Its policy replies with the script.
func registry(script scripted.Script) *Registry {
	r := NewRegistry()
	config.Register(&r.Envs, "calculator", "", func(_ Deps, c calculator.Config) (env.Env, error) { return calculator.New(c) })
	config.Register(&r.Policies, "scripted", "", func(Deps, none) (policy.Policy, error) { return scripted.New(script), nil })
	config.Register(&r.Managers, "append_only", "", func(Deps, none) (contexts.Manager, error) { return contexts.AppendOnly{}, nil })
	config.Register(&r.Strategies, "group", "", func(_ Deps, c groupConfig) (search.Strategy, error) {
		return search.Group{Size: c.Size}.Strategy(), search.Group{Size: c.Size}.Validate()
	})
	config.Register(&r.Estimators, "rloo", "", func(Deps, none) (Estimator, error) {
		return EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}, nil), nil
	})
	return r
}

const job = `
seed: 5
tasks: {count: 6}
env: {kind: calculator}
policy: {kind: scripted}
search: {kind: group, size: 4}
agent: {max_steps: 4}
run: {concurrency: 8}
`

// guess submits an answer that only depends on the seed of the request.
func guess(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	text := fmt.Sprintf("<tool_call>\n{\"name\": \"submit\", \"arguments\": {\"answer\": %d}}\n</tool_call>", c.Sampling.Seed%5)
	if c.Sampling.Seed%3 == 0 {
		text = "<tool_call>\n{\"name\": \"calculator\", \"arguments\": {\"expression\": \"1+1\"}}\n</tool_call>"
	}
	return append(scripted.Encode(text), scripted.IMEnd), nil
}

func open(t *testing.T, script scripted.Script, text string, set ...string) *Live {
	t.Helper()
	p, err := Parse(registry(script), "job.yaml", []byte(text), set)
	require.NoError(t, err)
	l, err := p.Open(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	return l
}

func TestRunWritesVerifiedGroups(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	var last rundir.Progress
	sum, err := open(t, guess, job).Run(t.Context(), Options{Out: dir, Report: func(p rundir.Progress) { last = p }})
	require.NoError(t, err)
	require.Equal(t, 6, sum.Groups)
	require.Equal(t, 24, sum.Finished)
	require.Equal(t, 24, last.Finished, "the last report is of the finished run")
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	require.Equal(t, 24, sum.Verified.Rollouts)
	require.False(t, sum.Stopped)
	for _, name := range []string{"LOCK", "run.json", "metrics.jsonl", "manifest.json"} {
		require.FileExists(t, filepath.Join(dir, name))
	}
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	sums := map[rollout.GroupID]float64{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		require.NotNil(t, s.Advantages)
		sums[s.GroupID] += float64(s.Advantages[s.PromptLen])
	}
	require.Len(t, sums, 6)
	for g, v := range sums {
		require.InDeltaf(t, 0, v, 1e-5, "advantages of group %s", g)
	}
}

func TestDigestDoesNotDependOnTheSchedule(t *testing.T) {
	var want string
	for i, c := range []int{1, 3, 64} {
		sum, err := open(t, guess, job, fmt.Sprintf("run.concurrency=%d", c), "output.batch_rows=3").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
		require.NoError(t, err)
		if i == 0 {
			want = sum.Verified.Digest
		}
		require.Equal(t, want, sum.Verified.Digest, "concurrency %d", c)
	}
	sum, err := open(t, guess, job, "seed=6").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.NotEqual(t, want, sum.Verified.Digest, "another seed is another run")
}

// flaky fails the requests for which bad returns true.
func flaky(bad func(n int64) bool, kind policy.Kind) scripted.Script {
	return func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if bad(c.N) {
			return nil, &policy.Error{Kind: kind, Server: "fake"}
		}
		return guess(ctx, c)
	}
}

// flakyEnv fails at the steps for which bad returns true.
type flakyEnv struct {
	env.Env
	bad   func(n int64) bool
	steps atomic.Int64
}

func (e *flakyEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	if e.bad(e.steps.Add(1)) {
		return s, nil, &env.ToolError{Tool: "sandbox", Err: errors.New("gone")}
	}
	return e.Env.Step(ctx, s, a)
}

func TestRolloutIsPlayedAgainAfterItsEnvironmentFailed(t *testing.T) {
	slowtest.Mark(t)
	clean, err := open(t, guess, job).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "clean")})
	require.NoError(t, err)
	r := registry(guess)
	config.Register(&r.Envs, "calculator", "", func(_ Deps, c calculator.Config) (env.Env, error) {
		e, err := calculator.New(c)
		return &flakyEnv{Env: e, bad: func(n int64) bool { return n%7 == 3 }}, err
	})
	sum, err := opened(t, r, job, "run.retries=9").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Positive(t, sum.Retries)
	require.Zero(t, sum.Failed)
	require.Equal(t, int(sum.Retries), sum.Failures["tool_broken"])
	require.Equal(t, clean.Verified.Digest, sum.Verified.Digest, "a retry changes nothing in the rows")
}

// Only the policy sends a failed request again. The job does not play the rollout again.
func TestFailedRequestIsNotPlayedAgain(t *testing.T) {
	sum, err := open(t, flaky(func(n int64) bool { return n == 5 }, policy.KindServer), job, "run.retries=9").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Zero(t, sum.Retries)
	require.Equal(t, 1, sum.Failed)
	require.Equal(t, 1, sum.Failures["server_error"])
}

func TestRolloutThatKeepsFailingIsReportedAndUnscored(t *testing.T) {
	sum, err := open(t, flaky(func(n int64) bool { return n == 5 }, policy.KindRefused), job, "run.retries=-1").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Equal(t, 1, sum.Failed)
	require.Equal(t, 6, sum.Groups, "its group is written")
	require.Equal(t, 1, sum.Verified.Failed)
	require.Equal(t, 23, sum.Scored)
	require.Equal(t, 1, sum.Stops[rollout.StopFailed])
}

func TestGivesUpWhenNothingWorks(t *testing.T) {
	sum, err := open(t, flaky(func(n int64) bool { return n >= 8 }, policy.KindUnreachable), job, "run.retries=-1", "run.concurrency=4", "run.give_up_after=6", "tasks.count=50").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	e, ok := errors.AsType[*engine.GaveUpError](err)
	require.True(t, ok, "got %v", err)
	require.Equal(t, "unreachable", e.Last.Cause)
	require.Less(t, sum.Finished, 40, "it does not burn through the tasks")
	require.True(t, sum.Verified.OK(), "what was finished is written: %v", sum.Verified.Problems)
	require.True(t, sum.Stopped)
}

// nonsense returns invalid advantages.
func nonsense(f credit.Tree) (*credit.Credit, error) {
	nan := math.NaN()
	c, err := credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}.Estimate(f)
	for i := range c.Nodes {
		c.Nodes[i].Advantage = &nan
	}
	return c, err
}

// If a row cannot be written, the job ends. The groups before it are saved.
func TestGroupsBeforeARefusedOneAreSaved(t *testing.T) {
	r := registry(guess)
	var groups atomic.Int64
	config.Register(&r.Estimators, "rloo", "", func(Deps, none) (Estimator, error) {
		good := EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}, nil)
		return Estimator{Estimate: func(f credit.Tree) (*credit.Credit, error) {
			if groups.Add(1) > 20 {
				return nonsense(f)
			}
			return good.Estimate(f)
		}}, nil
	})
	dir := filepath.Join(t.TempDir(), "run")
	_, err := opened(t, r, job, "tasks.count=400").Run(t.Context(), Options{Out: dir})
	require.ErrorContains(t, err, "write group of task")
	report, err := dataset.Verify(dir)
	require.NoError(t, err)
	require.True(t, report.OK(), "%v", report.Problems)
	require.Positive(t, report.Rollouts)
}

// If no row can be written, the job ends with the first error.
func TestRowsThatAreRefusedEndTheJob(t *testing.T) {
	r := registry(guess)
	config.Register(&r.Estimators, "rloo", "", func(Deps, none) (Estimator, error) { return Estimator{Estimate: nonsense}, nil })
	p, err := Parse(r, "job.yaml", []byte(job), []string{"tasks.count=400"})
	require.NoError(t, err)
	l, err := p.Open(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, l.Close()) }()
	_, err = l.Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.ErrorContains(t, err, "write group of task calculator-5-")
	_, gaveUp := errors.AsType[*engine.GaveUpError](err)
	require.False(t, gaveUp)
}

// The server is gone before the last tasks are played. A resumed run must play them again.
func TestRunThatEndsWithFailuresIsNotComplete(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	sum, err := open(t, flaky(func(n int64) bool { return n > 20 }, policy.KindRefused), job, "run.retries=-1", "run.concurrency=1", "run.give_up_after=1000").
		Run(t.Context(), Options{Out: dir})
	_, ok := errors.AsType[*engine.GaveUpError](err)
	require.True(t, ok, "got %v", err)
	require.True(t, sum.Stopped)
	require.Zero(t, sum.Verified.Failed)
	require.Positive(t, sum.Verified.Rollouts)
}

func TestRunWithOnlyFailuresIsAnError(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	sum, err := open(t, flaky(func(int64) bool { return true }, policy.KindRefused), job, "tasks.count=1").Run(t.Context(), Options{Out: dir})
	e, ok := errors.AsType[*engine.GaveUpError](err)
	require.True(t, ok, "got %v", err)
	require.Equal(t, "refused", e.Last.Cause)
	require.Equal(t, 4, sum.Failed)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	seen, err := run.Summary(dataset.Query{}, 10)
	require.NoError(t, err)
	require.Equal(t, dataset.StateStoppedEarly, seen.State, "a run that gave up is not complete")
	require.Zero(t, seen.Tasks, "the failed rollouts are played again after a resume")
}

func TestRunningLooksAtTheLock(t *testing.T) {
	dir := t.TempDir()
	require.False(t, rundir.Running(dir))
	held, err := rundir.Lock(dir)
	require.NoError(t, err)
	require.True(t, rundir.Running(dir))
	require.NoError(t, held.Close())
	require.False(t, rundir.Running(dir))
}

// The run stops if the server changes the prompt.
func TestAnEchoThatDiffersStopsTheRun(t *testing.T) {
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N == 20 {
			return nil, &policy.Error{Kind: policy.KindBadReply, Server: "fake", Err: policy.ErrEcho}
		}
		return guess(ctx, c)
	}
	sum, err := open(t, script, job, "tasks.count=200").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	_, ok := errors.AsType[*engine.GaveUpError](err)
	require.True(t, ok, "got %v", err)
	require.Less(t, sum.Groups, 200)
	require.True(t, sum.Verified.OK())
}

func TestStopDrains(t *testing.T) {
	stop := make(chan struct{})
	var once atomic.Bool
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N >= 5 && once.CompareAndSwap(false, true) {
			close(stop)
		}
		return guess(ctx, c)
	}
	sum, err := open(t, script, job, "tasks.count=500", "run.concurrency=4").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run"), Stop: stop})
	require.NoError(t, err)
	require.True(t, sum.Stopped)
	require.Less(t, sum.Groups, 500)
	require.Positive(t, sum.Groups)
	require.Equal(t, 4*sum.Groups, sum.Finished, "groups that have begun are finished")
	require.Equal(t, 4*sum.Groups, sum.Verified.Rollouts)
}

// A signal often stops the server too. Its failures are no results: a resumed run plays them again.
func TestFailuresAfterAStopAreNotWritten(t *testing.T) {
	stop := make(chan struct{})
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		switch {
		case c.N < 30:
			return guess(ctx, c)
		case c.N == 30:
			close(stop)
		}
		return nil, &policy.Error{Kind: policy.KindRefused}
	}
	sum, err := open(t, script, job, "tasks.count=500", "run.concurrency=1", "run.give_up_after=1000").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run"), Stop: stop})
	require.NoError(t, err)
	require.True(t, sum.Stopped)
	require.Positive(t, sum.Groups)
	require.Zero(t, sum.Verified.Failed)
}

func TestCancelDropsUnfinishedGroups(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N >= 40 {
			cancel()
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return guess(ctx, c)
	}
	sum, err := open(t, script, job, "tasks.count=100").Run(ctx, Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.True(t, sum.Stopped)
	require.Positive(t, sum.Dropped)
	require.Equal(t, 4*sum.Groups, sum.Verified.Rollouts, "a group is written as a whole or not at all")
	require.True(t, sum.Verified.OK())
	require.Zero(t, sum.Failed, "a stop is no failure")
}

func TestPanicOfAnEnvironmentIsAFailure(t *testing.T) {
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N == 2 {
			panic("boom")
		}
		return guess(ctx, c)
	}
	sum, err := open(t, script, job, "run.retries=-1").Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
	require.NoError(t, err)
	require.Equal(t, 1, sum.Failed)
}

// listing is an environment with three tasks of its own.
type listing struct{ env.Env }

func (e listing) Abilities() env.Abilities {
	a := e.Env.Abilities()
	task := a.Task
	a.Task, a.List = nil, func(_ context.Context, seed int64, offset, _ int) (out []rollout.Task, err error) {
		for i := offset; i < 3; i++ {
			out = append(out, task(seed, i))
		}
		return out, nil
	}
	return a
}

func TestEnvironmentWithTooFewTasksIsRefused(t *testing.T) {
	r := registry(guess)
	config.Register(&r.Envs, "calculator", "", func(_ Deps, c calculator.Config) (env.Env, error) {
		e, err := calculator.New(c)
		return listing{e}, err
	})
	require.Equal(t, 2, opened(t, r, job, "tasks={offset: 1}").Schedule.Planned)
	p, err := Parse(r, "job.yaml", []byte(job), nil)
	require.NoError(t, err)
	_, err = p.Open(t.Context())
	require.ErrorContains(t, err, "tasks.count: 6 is too large: the environment calculator has 3 tasks after the offset 0")
}

func TestOutputThatHoldsARunIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	_, err := open(t, guess, job).Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	before, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	require.NoError(t, err)
	_, err = open(t, guess, job).Run(t.Context(), Options{Out: dir})
	require.ErrorIs(t, err, dataset.ErrHoldsRun)
	require.ErrorContains(t, err, dir)
	after, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	require.NoError(t, err)
	require.Equal(t, before, after)

	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.ErrorContains(t, rundir.CheckOut(file), "is a file")
}

func TestSecondProcessIsRefused(t *testing.T) {
	dir := t.TempDir()
	held, err := rundir.Lock(dir)
	require.NoError(t, err)
	_, err = open(t, guess, job).Run(t.Context(), Options{Out: dir})
	require.ErrorContains(t, err, "another focus process")
	require.NoError(t, held.Close())
}

func TestBadJobsAreRefused(t *testing.T) {
	with := func(old, now string) string { return strings.Replace(job, old, now, 1) }
	rows := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(rows, []byte("\n{\"prompt\":\n"), 0o600))
	for _, tc := range []struct{ name, text, want string }{
		{"unknown key", with("seed: 5", "sead: 5"), `sead: unknown key; did you mean "seed"?`},
		{"key of another tool", "max_tokens: 9" + job, `max_tokens: unknown key; write it as agent.max_tokens`},
		{"reward of another tool", "reward_funcs: exact" + job, `reward_funcs: unknown key; write it as reward`},
		{"prompt limit of another tool", "max_prompt_length: 9" + job, `max_prompt_length: unknown key; write it as tasks.max_prompt_tokens`},
		{"key of another tool in a section", with("size: 4", "num_generations: 4"), `search.num_generations: unknown key; write it as search.size`},
		{"key of another section", job + "sampling: {max_tokens: 4}", `sampling.max_tokens: unknown key; write it as agent.max_tokens`},
		{"tab", with("policy: ", "policy:\n\t"), `line 6 is indented with a tab: YAML allows only spaces`},
		{"wrong type", with("count: 6", "count: six"), `tasks.count: "six" is not a whole number`},
		{"unknown kind", with("kind: calculator", "kind: calculater"), `env.kind: no environment of kind "calculater"; did you mean "calculator"?`},
		{"key of no kind", with("kind: calculator", "kind: calculator, ops: 2"), `env.ops: unknown key`},
		{"value out of range", with("kind: calculator", "kind: calculator, max_ops: 90"), `env.max_ops: 90 is more than 12`},
		{"no env", with("env: {kind: calculator}", ""), `env: is missing`},
		{"no policy", with("policy: {kind: scripted}", ""), `policy: is missing`},
		{"name outside of runs", "name: ../x" + job, `name: ../x leads out of the folder runs`},
		{"no count", with("tasks: {count: 6}", ""), `tasks.count: is missing`},
		{"system without a data set", with("tasks: {count: 6}", "tasks: {count: 6, system: x}"), `tasks.system: is only for a dataset`},
		{"group of none", with("size: 4", "size: 0"), `search: size is 0, must be at least 1`},
		{"temperature that vLLM raises", job + "sampling: {temperature: 0.001}", "sampling.temperature"},
		{"huge shards", job + "output: {shard_mib: 99999999999999}", "output.shard_mib: 99999999999999 is more than"},
		{"no task file", with("count: 6", "path: nowhere.jsonl"), "nowhere.jsonl"},
		{"task row that does not parse", with("count: 6", "path: "+rows), rows + ":2"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p, err := Parse(registry(guess), "job.yaml", []byte(tc.text), nil)
			if err == nil {
				_, err = p.Open(t.Context())
			}
			require.ErrorContains(t, err, tc.want)
			require.NotContains(t, err.Error(), "\n", "one problem is one line")
		})
	}
	_, err := Load(registry(guess), "missing.yaml", nil)
	require.ErrorContains(t, err, "missing.yaml")
}
