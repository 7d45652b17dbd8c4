package jobs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/agent/batch"
	"focus/cmd"
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// lentModel replies by the seed of each request, and counts what a run does with it.
type lentModel struct {
	policy.Policy
	replies, probes, closes, bound atomic.Int64
	probeErr                       error
	onReply                        func(n int64)
}

func newLentModel() *lentModel {
	call := func(name, arguments string) string {
		return `<tool_call>{"name": "` + name + `", "arguments": {` + arguments + `}}</tool_call>`
	}
	step := call("calculator", `"expression": "1+1"`)
	texts := []string{step, step, step, call("nothing", ""), call("submit", `"answer": 2`), call("submit", `"answer": 1`), strings.Repeat("hm ", 40)}
	m := &lentModel{onReply: func(int64) {}}
	m.Policy = scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		m.onReply(m.replies.Add(1))
		return append(scripted.Encode(texts[uint64(c.Sampling.Seed)%uint64(len(texts))]), scripted.IMEnd), ctx.Err()
	})
	return m
}

func (m *lentModel) Abilities() policy.Abilities {
	can := m.Policy.Abilities()
	can.Probe = func(context.Context) error { m.probes.Add(1); return m.probeErr }
	can.Close = func() error { m.closes.Add(1); return nil }
	can.Bind = func(context.Context) func() {
		m.bound.Add(1)
		return func() { m.bound.Add(-1) }
	}
	return can
}

type lentEnv struct {
	env.Env
	closes int
}

func (e *lentEnv) Abilities() env.Abilities {
	can := e.Env.Abilities()
	can.Close = func() error { e.closes++; return nil }
	return can
}

// goJobFile is the job of goJob. Its numbers are so small that a guess is often right.
const goJobFile = "policy: lent\nenv: {kind: calculator, max_ops: 2, max_number: 2}\nseed: 3\ntasks: {count: 6}\nagent: {max_steps: 6}\n"

func goJob(t *testing.T) (cmd.Job, *lentModel) {
	t.Helper()
	sums, err := calculator.New(calculator.Config{MaxOps: 2, MaxNumber: 2})
	require.NoError(t, err)
	model := newLentModel()
	return cmd.Job{Agent: agent.Config{Policy: model, Env: sums, Seed: 3, MaxSteps: 6}, Keys: "tasks: {count: 6}\n", Log: io.Discard}, model
}

// engineJob returns a job of [goJob] for package batch.
func engineJob(j cmd.Job) batch.Job {
	return batch.Job{Agent: j.Agent, Search: j.Search, Credit: j.Credit, Rewards: j.Rewards, Value: j.Value, Count: 6, Log: j.Log}
}

// forkLate plays two steps, and then four ends. It does not tell its size.
func forkLate(_ context.Context, t *search.FuncTree) error {
	trunk, err := t.Expand(search.Fork{From: t.Root.Times(1), Steps: 2})
	if err == nil {
		_, err = t.Expand(search.Fork{From: trunk[0].End().Times(4)})
	}
	return err
}

var fewReplies = reward.Func("few", func(_ context.Context, s reward.Sample) (float64, error) {
	return -0.1 * float64(len(s.Episode().Replies)), nil
})

func TestGoJobHasTheRowsOfTheJobFile(t *testing.T) {
	slowtest.Mark(t)
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}})
	require.NoError(t, err)
	cutAndFolded, err := contexts.Combine(contexts.Segments{Tokens: 40}, notes)
	require.NoError(t, err)
	const notesKeys = "context={kind: summarize, trigger: {kind: turns, every: 2}}"
	tree := search.TreeGRPO{Trees: 2, Nodes: 3, Rounds: 1, Keep: 2}
	const treeKeys = "search={kind: tree-grpo, nodes: 3, keep: 2}"
	masking := credit.DefaultOptions()
	masking.Overlong = credit.OverlongMask
	learns := func(s *dataset.Sample) bool { return len(s.Advantages) > 0 && s.Advantages[len(s.Advantages)-1] != 0 }
	isFold := func(s *dataset.Sample) bool { return s.Kind == dataset.KindFold }
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "lent", "", func(none) (policy.Policy, error) { return newLentModel(), nil })
	cmd.RegisterStrategy(r, "late", "", func(none) (search.Strategy, error) { return search.Func{Run: forkLate}.Strategy(), nil })
	cmd.RegisterReward(r, "few", "", func(none) (reward.Reward, error) { return fewReplies, nil })

	digests := map[string]string{}
	for _, c := range []struct {
		name   string
		change func(*cmd.Job)
		set    []string
		// shown is true of some row, if the case tests what it is meant to.
		shown func(*dataset.Sample) bool
	}{
		{"defaults", func(*cmd.Job) {}, nil, learns},
		{"pruning", func(j *cmd.Job) { j.Search = tree }, []string{treeKeys},
			func(s *dataset.Sample) bool { return s.Info.Invalid == dataset.InvalidPruned }},
		{"truncation", func(j *cmd.Job) {
			j.Agent.MaxTokens = 100
			j.Credit = credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: masking}
		}, []string{"agent.max_tokens=100", "credit={kind: rloo, overlong: mask}"},
			func(s *dataset.Sample) bool { return s.Truncated && !s.Valid }},
		{"folds in a tree", func(j *cmd.Job) {
			j.Agent.Context = notes
			j.Search = tree
		}, []string{notesKeys, treeKeys}, isFold},
		{"branches only at folds", func(j *cmd.Job) {
			j.Agent.Context = notes
			sparse := tree.Strategy()
			sparse.BranchPoints = rollout.SparseCheckpoints{}
			j.Search = sparse
		}, []string{notesKeys, treeKeys, "search.branch_points=sparse"}, isFold},
		{"penalties of FoldGRPO", func(j *cmd.Job) {
			j.Credit.Method = credit.Combine{Terms: []credit.Term{{Weight: 1, Method: credit.FoldShape{Base: credit.BaseGRPO, Lo: -1, Hi: 1}}}}
		}, []string{"credit={kind: combine, terms: [{method: {kind: fold, lo: -1}}]}"}, learns},
		{"segments, folds and a tree", func(j *cmd.Job) {
			j.Agent.Context = cutAndFolded
			j.Search = search.Pairs{Roots: 2, Steps: 2}
		}, []string{"context=[{kind: segments, tokens: 40}, {kind: summarize, trigger: {kind: turns, every: 2}}]", "search={kind: pairs, roots: 2, steps: 2}"}, isFold},
		{"a function of unknown size", func(j *cmd.Job) { j.Search = search.Func{Run: forkLate} }, []string{"search=late"}, learns},
		{"rewards and sampling", func(j *cmd.Job) {
			j.Rewards = []reward.Reward{reward.Env(), fewReplies}
			j.Agent.Sampling.Temperature = 0.5
		}, []string{"reward=[env, few]", "sampling.temperature=0.5"}, learns},
		{"a rewind", func(j *cmd.Job) { j.Search = search.DefaultRewind() }, []string{"search=rewind"}, learns},
		{"punished mistakes", func(j *cmd.Job) {
			j.Credit.Method = credit.Mistake{Base: credit.BaseRLOO, Penalty: 0.5}
			j.Rewards = []reward.Reward{reward.Env()}
		}, []string{"credit={kind: mistake, base: rloo, penalty: 0.5}", "reward=env"}, learns},
		{"a search from Keys", func(j *cmd.Job) { j.Keys += "search: tree-grpo" }, []string{"search=tree-grpo"}, learns},
		{"a parser that finds no call", func(j *cmd.Job) {
			jamba, _ := parser.Named("jamba")
			j.Agent.Parser = jamba.New()
		}, []string{"parser=jamba"},
			func(s *dataset.Sample) bool { return s.Valid }},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan, err := job.Load(r, jobFile(t, goJobFile), c.set)
			require.NoError(t, err)
			want, err := plan.Run(t.Context(), job.Options{Out: newDir(t)})
			require.NoError(t, err)

			j, _ := goJob(t)
			c.change(&j)
			dir := newDir(t)
			got, err := j.Run(t.Context(), dir)
			require.NoError(t, err)
			require.Equal(t, want.Verified.Digest, got.Digest)
			require.Empty(t, digests[got.Digest], "another case has the same rows")
			digests[got.Digest] = c.name
			if !strings.Contains(j.Keys, "search") {
				byEngine, err := engineJob(j).Run(t.Context(), newDir(t))
				require.NoError(t, err)
				require.Equal(t, want.Verified.Digest, byEngine.Digest, "package batch")
			}

			run, err := dataset.Read(dir)
			require.NoError(t, err)
			shown := false
			for row, err := range run.Samples() {
				require.NoError(t, err)
				shown = shown || c.shown(row)
			}
			require.True(t, shown)
		})
	}
}

func TestGoJobIsReadByTheCommands(t *testing.T) {
	dir, log := ranAbove(t, cmd.Job.Run)
	require.Contains(t, log, "each task has one rollout")
	requireReadable(t, dir)
}

func TestARunOfPackageBatchIsReadByTheCommands(t *testing.T) {
	dir, _ := ranAbove(t, func(j cmd.Job, ctx context.Context, dir string) (dataset.Report, error) {
		return engineJob(j).Run(ctx, dir)
	})
	requireReadable(t, dir)
}

// ranAbove runs six tasks with one rollout each, which is a success above 0.25.
func ranAbove(t *testing.T, run func(cmd.Job, context.Context, string) (dataset.Report, error)) (dir, printed string) {
	t.Helper()
	j, _ := goJob(t)
	var err error
	j.Search, err = search.Spread{SolvedAbove: new(0.25)}.On(search.Group{Size: 1}.Strategy())
	require.NoError(t, err)
	var log bytes.Buffer
	j.Log = &log
	dir = newDir(t)
	_, err = run(j, t.Context(), dir)
	require.NoError(t, err)
	return dir, log.String()
}

func requireReadable(t *testing.T, dir string) {
	t.Helper()
	for command, says := range map[string]string{"verify": "complete", "inspect": "above 0.25"} {
		code, out, errs := focus(t, command, dir)
		require.Equal(t, cmd.ExitDone, code, errs)
		require.Contains(t, out, says)
	}
	ctx, stop := context.WithCancel(t.Context())
	errs := &watched{see: func(at string) {
		defer stop()
		base, key, _ := strings.Cut(at, "?key=")
		require.Contains(t, page(t, base, key), "6 of")
	}}
	require.Equal(t, cmd.ExitDone, cmd.Run(ctx, cmd.Builtin(), []string{"view", dir, "--addr", "127.0.0.1:0"}, io.Discard, errs), errs.text.String())

	_, err := job.PlanReplay(cmd.Builtin(), dir)
	require.ErrorContains(t, err, "focus help go")
}

func TestGoJobGoesOnInANewFolder(t *testing.T) {
	slowtest.Mark(t)
	j, model := goJob(t)
	world := &lentEnv{Env: j.Agent.Env}
	j.Agent.Env = world
	j.Keys += "run: {concurrency: 1}"
	whole := newDir(t)
	want, err := j.Run(t.Context(), whole)
	require.NoError(t, err)
	require.EqualValues(t, 1, model.probes.Load())
	all := model.replies.Swap(0)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	model.onReply = func(n int64) {
		if n == all/2 {
			cancel()
		}
	}
	half := newDir(t)
	report, err := j.Run(ctx, half)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, "Job.Reuse")
	require.Equal(t, dataset.StateStoppedEarly, report.State)

	for _, dir := range []string{whole, half} {
		_, err = j.Run(t.Context(), dir)
		require.ErrorIs(t, err, dataset.ErrHoldsRun)
		require.ErrorContains(t, err, "Job.Reuse")
	}

	for dir, missing := range map[string]int64{whole: 0, half: all - all/2 + 1} {
		model.replies.Store(0)
		var log bytes.Buffer
		j.Log = &log
		j.Reuse = dir
		got, err := j.Run(t.Context(), newDir(t))
		require.NoError(t, err)
		require.Equal(t, want.Digest, got.Digest)
		require.Equal(t, missing, model.replies.Load())
		require.Contains(t, log.String(), "Go values cannot be compared")
	}
	require.Zero(t, model.closes.Load())
	require.Zero(t, model.bound.Load(), "the policy keeps a context that has ended")
	require.Zero(t, world.closes)
}

func TestGoJobWithAMistakeIsRefused(t *testing.T) {
	for says, change := range map[string]func(*cmd.Job){
		"policy: is missing":                 func(j *cmd.Job) { *j = cmd.Job{} },
		"tasks.count: is missing":            func(j *cmd.Job) { j.Keys = "" },
		"is not a job file":                  func(j *cmd.Job) { j.Keys = "job.yaml" },
		"unknown key":                        func(j *cmd.Job) { j.Keys += "sead: 1" },
		"agent.max_steps: is set by a field": func(j *cmd.Job) { j.Keys += "agent: {max_steps: 2}" },
		"policy: is set by a field":          func(j *cmd.Job) { j.Keys += "policy: tinylm" },
		"each source of a mixture":           func(j *cmd.Job) { j.Keys += "mix: [{name: a}]" },
		"agent.max_tokens: -1":               func(j *cmd.Job) { j.Agent.MaxTokens = -1 },
		"sampling.temperature":               func(j *cmd.Job) { j.Agent.Sampling.Temperature = math.NaN() },
		"Agent.Replies":                      func(j *cmd.Job) { j.Agent.Replies = j.Agent.Policy },
		"Agent.RowTools":                     func(j *cmd.Job) { j.Agent.RowTools = true },
		"Agent.BranchPoints":                 func(j *cmd.Job) { j.Agent.BranchPoints = rollout.EveryDecision{} },
		"Agent.IgnoreInGiven":                func(j *cmd.Job) { j.Agent.IgnoreInGiven = regexp.MustCompile("a") },
		"Credit.Method: is missing":          func(j *cmd.Job) { j.Credit.Options = credit.DefaultOptions() },
		"needs a name and a function":        func(j *cmd.Job) { j.Credit.Method = credit.Func{} },
		"pass 0 has no allocator":            func(j *cmd.Job) { j.Search = search.Strategy{Name: "mine", Passes: []search.Pass{{}}} },
		"search: size is 0":                  func(j *cmd.Job) { j.Search = search.Group{} },
	} {
		t.Run(says, func(t *testing.T) {
			j, _ := goJob(t)
			change(&j)
			dir := newDir(t)
			_, err := j.Run(t.Context(), dir)
			require.ErrorContains(t, err, says)
			require.NoDirExists(t, dir)
		})
	}
}

func TestGoJobHidesSecretsInItsError(t *testing.T) {
	const key = "made-up-0123456789abcdef"
	t.Setenv("MY_API_KEY", key)
	j, model := goJob(t)
	model.probeErr = errors.New("the server does not know " + key)
	_, err := j.Run(t.Context(), newDir(t))
	require.ErrorContains(t, err, "the server does not know")
	require.NotContains(t, err.Error(), key)
}

func TestGoJobOfTheManualIsTheExample(t *testing.T) {
	example, err := os.ReadFile(repository + "/cmd/example_job_test.go")
	require.NoError(t, err)
	asProgram := strings.NewReplacer("package cmd_test", "package main", "ExampleJob", "main", "\tdefer inEmptyFolder()()\n", "")
	program, printed, _ := strings.Cut(asProgram.Replace(string(example)), "\t// Output: ")
	program += "}\n"
	require.LessOrEqual(t, strings.Count(program, "\n"), 40)
	manual, err := os.ReadFile(repository + "/docs/reference/go.md")
	require.NoError(t, err)
	require.Contains(t, string(manual), "```go\n"+program+"```\n\n```text\n"+strings.TrimSuffix(printed, "}\n")+"```")

	_, help, _ := focus(t, "help", "go")
	require.Contains(t, help, "focus as a Go library")
}
