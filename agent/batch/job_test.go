package batch_test

import (
	"context"
	"errors"
	"io"
	"math"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/agent/batch"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// guesser replies by the seed of each request, and counts its replies.
type guesser struct {
	policy.Policy
	replies atomic.Int64
	onReply func(n int64)
	version rollout.PolicyVersion
}

func (g *guesser) Version() rollout.PolicyVersion { return g.version }

// sumsJob has numbers that are so small that a guess is often right.
func sumsJob() (batch.Job, *guesser) {
	call := func(name, arguments string) string {
		return `<tool_call>{"name": "` + name + `", "arguments": {` + arguments + `}}</tool_call>`
	}
	step := call("calculator", `"expression": "1+1"`)
	texts := []string{step, step, call("submit", `"answer": 1`), call("submit", `"answer": 2`), call("submit", `"answer": 3`)}
	g := &guesser{onReply: func(int64) {}}
	g.Policy = scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		g.onReply(g.replies.Add(1))
		return append(scripted.Encode(texts[uint64(c.Sampling.Seed)%uint64(len(texts))]), scripted.IMEnd), ctx.Err()
	})
	g.version = g.Policy.Version()
	sums := must(calculator.New(calculator.Config{MaxOps: 2, MaxNumber: 2}))
	return batch.Job{Agent: agent.Config{Policy: g, Env: sums, Seed: 3, MaxSteps: 6}, Count: 4, Log: io.Discard}, g
}

func newDir(t *testing.T) string { return filepath.Join(t.TempDir(), "run") }

func digestOf(t *testing.T, j batch.Job) string {
	t.Helper()
	report, err := j.Run(t.Context(), newDir(t))
	require.NoError(t, err)
	return report.Digest
}

// stopped returns the folder of a run that was cancelled at the reply with the given number.
func stopped(t *testing.T, j batch.Job, model *guesser, at int64) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	model.replies.Store(0)
	model.onReply = func(n int64) {
		if n == at {
			cancel()
		}
	}
	dir := newDir(t)
	report, err := j.Run(ctx, dir)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, dataset.StateStoppedEarly, report.State)
	require.Positive(t, report.Groups)
	model.replies.Store(0)
	return dir
}

func TestAResumedRunHasOnlyTheRowsOfItsLastParts(t *testing.T) {
	j, model := sumsJob()
	j.Concurrency = 1
	first := digestOf(t, j)
	all := model.replies.Load()
	other := j
	other.Credit.Method = credit.Chain{Base: credit.BaseGRPO}
	want := digestOf(t, other)
	require.NotEqual(t, first, want)

	dir := stopped(t, j, model, all/2)
	_, err := other.Run(t.Context(), dir)
	require.ErrorIs(t, err, dataset.ErrHoldsRun)
	require.ErrorContains(t, err, "Job.Resume")

	other.Resume = true
	report, err := other.Run(t.Context(), dir)
	require.NoError(t, err)
	assert.Equal(t, want, report.Digest)
	assert.Equal(t, all-all/2+1, model.replies.Swap(0), "only the replies from the cancelled one on are missing")

	_, err = other.Run(t.Context(), dir)
	require.ErrorIs(t, err, dataset.ErrHoldsRun, "a complete run is never written again")

	j.Reuse = dir
	assert.Equal(t, first, digestOf(t, j))
	assert.Zero(t, model.replies.Load())
}

// playedOnce lets the log of replies answer in its place.
type playedOnce struct{ env.Env }

func (e playedOnce) Abilities() env.Abilities {
	can := e.Env.Abilities()
	can.Immutable = false
	can.PlayOnce = true
	return can
}

func TestAResumedRunAsksItsEnvironmentAgain(t *testing.T) {
	j, model := sumsJob()
	j.Concurrency = 1
	resets := &countedEnv{Env: playedOnce{j.Agent.Env}}
	j.Agent.Env = resets
	digestOf(t, j)
	whole := resets.n.Load()

	dir := stopped(t, j, model, model.replies.Load()/2)
	resets.n.Store(0)
	j.Resume = true
	_, err := j.Run(t.Context(), dir)
	require.NoError(t, err)
	assert.Equal(t, whole, resets.n.Load(), "the logged answers may come from other code")
}

// countedEnv counts its resets, and fails the one with the number failAt.
type countedEnv struct {
	env.Env
	n      atomic.Int64
	failAt int64
}

func (e *countedEnv) Reset(ctx context.Context, t rollout.Task) (env.Start, error) {
	if e.n.Add(1) == e.failAt {
		return env.Start{}, errors.New("the disk hiccups")
	}
	return e.Env.Reset(ctx, t)
}

func TestARetryChangesNoRow(t *testing.T) {
	j, _ := sumsJob()
	want := digestOf(t, j)
	j.Agent.Env = &countedEnv{Env: j.Agent.Env, failAt: 5}
	assert.Equal(t, want, digestOf(t, j))

	j.Agent.Env = &countedEnv{Env: j.Agent.Env, failAt: 5}
	j.Retries = -1
	report, err := j.Run(t.Context(), newDir(t))
	require.NoError(t, err)
	assert.Equal(t, 1, report.Failed)
}

func TestAnotherModelDeletesNothing(t *testing.T) {
	j, model := sumsJob()
	j.Concurrency = 1
	dir := stopped(t, j, model, 30)
	before := must(dataset.Verify(dir))
	model.version = "newer"
	j.Resume = true
	_, err := j.Run(t.Context(), dir)
	require.ErrorContains(t, err, "the model is not the one")
	assert.Equal(t, before, must(dataset.Verify(dir)))
}

// queue is a feed that remembers what it hears.
type queue struct {
	tasks []rollout.Task
	mu    sync.Mutex
	done  map[rollout.TaskID]error
}

func queueOf(j batch.Job, rows ...int) *queue {
	q := &queue{done: map[rollout.TaskID]error{}}
	for _, row := range rows {
		q.tasks = append(q.tasks, j.Agent.Env.Abilities().Task(j.Agent.Seed, row))
	}
	return q
}

func (q *queue) Next(context.Context) (rollout.Task, error) {
	if len(q.tasks) == 0 {
		return rollout.Task{}, io.EOF
	}
	t := q.tasks[0]
	q.tasks = q.tasks[1:]
	return t, nil
}

func (q *queue) Done(key rollout.TaskID, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.done[key] = err
}

func TestAFeedAndASinkGiveTheRowsOfAFolder(t *testing.T) {
	j, _ := sumsJob()
	j.Search = search.Pairs{Roots: 2, Steps: 1}
	want := digestOf(t, j)

	j.Count = 0
	j.Tasks = queueOf(j, 0, 1, 2, 3).tasks
	assert.Equal(t, want, digestOf(t, j))

	q := queueOf(j, 3, 2, 1, 0)
	j.Tasks = nil
	j.Feed = q
	dir := newDir(t)
	w := must(dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: "mine"}}))
	require.NoError(t, j.Play(t.Context(), batch.SinkFunc(func(g batch.Group) error { return w.Write(g.Rows) })))
	require.NoError(t, w.Close())
	assert.Equal(t, want, must(dataset.Verify(dir)).Digest)
	require.Len(t, q.done, 4)
	for key, err := range q.done {
		assert.NoError(t, err, key)
	}
}

func TestTheFeedHearsThatItsTaskIsNotStored(t *testing.T) {
	errFull := errors.New("the queue is full")
	j, _ := sumsJob()
	j.Count = 0
	for says, size := range map[string]int{"the queue is full": 2, "is too small": 0} {
		q := queueOf(j, 0)
		key := q.tasks[0].Key()
		j.Feed = q
		strategy := search.Group{Size: 2}.Strategy()
		if size == 0 {
			strategy.Budget = search.Cost{Turns: 1}
		}
		j.Search = strategy
		require.ErrorContains(t, j.Play(t.Context(), batch.SinkFunc(func(batch.Group) error { return errFull })), says)
		assert.Error(t, q.done[key], says)
	}
}

func constant(value float64, err error) []reward.Reward {
	return []reward.Reward{reward.Func("mine", func(context.Context, reward.Sample) (float64, error) { return value, err })}
}

func TestAWrongRewardStopsTheJob(t *testing.T) {
	j, _ := sumsJob()
	j.Rewards = constant(1, nil)
	_, err := j.Run(t.Context(), newDir(t))
	require.ErrorContains(t, err, "reward.Env()")
	j.IgnoreWarnings = []string{"env-reward-unused"}
	digestOf(t, j)

	j.Rewards = constant(0, errors.New("cannot parse"))
	_, err = j.Run(t.Context(), newDir(t))
	require.ErrorAs(t, err, new(*batch.BrokenError))
	require.ErrorContains(t, err, `Job.OnError = "zero" gives it 0`)
}

func TestAMistakeIsRefusedBeforeAnythingIsWritten(t *testing.T) {
	asks := func(_ context.Context, tree *search.FuncTree) error {
		_, err := tree.Ask(search.Question{Messages: []rollout.Message{rollout.User("Well?")}})
		return err
	}
	byValue := search.DefaultBeam()
	byValue.Rank = search.ByEstimate
	for says, change := range map[string]func(*batch.Job){
		"Agent.Policy: is missing":           func(j *batch.Job) { *j = batch.Job{} },
		"Count: is missing":                  func(j *batch.Job) { j.Count = 0 },
		"only one of":                        func(j *batch.Job) { j.Tasks = queueOf(*j, 0).tasks },
		"Agent.MaxTokens: -1":                func(j *batch.Job) { j.Agent.MaxTokens = -1 },
		"Agent.Sampling.Temperature":         func(j *batch.Job) { j.Agent.Sampling.Temperature = math.NaN() },
		"Job.Search: Size is 0":              func(j *batch.Job) { j.Search = search.Group{} },
		"Job.OnError: ":                      func(j *batch.Job) { j.OnError = "ignore" },
		"Job.IgnoreWarnings: everything":     func(j *batch.Job) { j.IgnoreWarnings = []string{"everything"} },
		"needs a value model: set Job.Value": func(j *batch.Job) { j.Search = byValue },
		"Job.Credit: Weighting: ": func(j *batch.Job) {
			j.Credit = credit.Estimator{Method: credit.Pairs{}, Options: credit.DefaultOptions()}
			j.Credit.Options.Weighting = "median"
		},
		"Ask, so use cmd.Job":    func(j *batch.Job) { j.Search = search.Func{Run: asks} },
		"a memory of earlier":    func(j *batch.Job) { j.Search = search.Func{Run: asks, UsesState: true} },
		"Job.Credit: the Method": func(j *batch.Job) { j.Credit.Method = struct{ credit.Method }{} },
		"wraps nil":              func(j *batch.Job) { j.Agent.Context = struct{ contexts.Manager }{} },
		"Agent.Env: is missing": func(j *batch.Job) {
			j.Agent.Env = nil
			j.Rewards = []reward.Reward{reward.Env()}
		},
		"is not JSON": func(j *batch.Job) {
			j.Count = 0
			j.Tasks = []rollout.Task{{Truth: []byte("eighteen")}}
		},
		"one of the roles": func(j *batch.Job) {
			j.Count = 0
			j.Tasks = []rollout.Task{{Messages: []rollout.Message{{Role: "human", Content: "Well?"}}}}
		},
		"comes twice": func(j *batch.Job) {
			j.Count = 0
			j.Tasks = queueOf(*j, 1, 1).tasks
		},
	} {
		j, model := sumsJob()
		change(&j)
		dir := newDir(t)
		_, err := j.Run(t.Context(), dir)
		assert.ErrorContains(t, err, says)
		assert.NoDirExists(t, dir, says)
		assert.Zero(t, model.replies.Load(), says)
	}
}

// Whoever tries the program of the README waits for the compiler to get through all that it imports.
func TestTheProgramOfTheReadmeImportsFewPackages(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "./readme")
	list.Dir = "../../examples/module"
	out, err := list.Output()
	require.NoError(t, err)
	all := strings.Fields(string(out))
	require.Contains(t, all, "focus/agent/batch")
	t.Log("packages:", len(all))
	assert.LessOrEqual(t, len(all), 450)
	assert.NotContains(t, string(out), "focus/cmd")
	assert.NotContains(t, all, "focus/internal/client/downloads")
}
