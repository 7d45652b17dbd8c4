package batch_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent/batch"
	"focus/env/reward"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// neverSubmits makes each rollout of a [sumsJob] end at its limit of steps.
func neverSubmits(j *batch.Job) {
	j.Agent.Policy = scripted.New(scripted.Say(`<tool_call>{"name": "calculator", "arguments": {"expression": "1+1"}}</tool_call>`))
	j.Agent.MaxSteps = 2
}

// skipsAll is a reward that applies to no rollout.
var skipsAll = reward.Reward{Name: "none", ReadsEnv: true, Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
	return make([]reward.Score, len(samples))
}}

func TestWarningsNameTheFieldsOfGo(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*batch.Job)
		// want matches the warning. It is empty for a job that gets none.
		want string
	}{
		"a sound job":   {func(*batch.Job) {}, ""},
		"one rollout":   {func(j *batch.Job) { j.Search = search.Group{Size: 1} }, `\[no-advantage\].*Raise search.Group.Size to 2`},
		"greedy":        {func(j *batch.Job) { j.Agent.Sampling.TopP = 1 }, `\[no-advantage\]: Agent.Sampling.Temperature is 0`},
		"hindsight":     {func(j *batch.Job) { j.Search = search.TreeGRPO{Trees: 2, Nodes: 1, Rounds: 1} }, `\[gradient-biased\].*use search.Pairs`},
		"too few steps": {neverSubmits, `\[limit-reached\]: 8 of 8 rollouts ended at the limit max_steps \(now 2\). Raise Agent.MaxSteps`},
		"masked rollouts": {func(j *batch.Job) {
			j.Agent.MaxTokens = 3
			j.Credit = credit.Estimator{Method: credit.Chain{Base: credit.BaseRLOO}, Options: credit.DefaultOptions()}
			j.Credit.Options.Overlong = credit.OverlongMask
		}, `\[gradient-biased\]: credit.OverlongMask has left out a rollout`},
		"no score": {func(j *batch.Job) {
			j.Rewards = []reward.Reward{skipsAll}
			j.OnError = "skip"
		}, `\[no-reward\]: 8 of 8 rollouts ended without a reward`},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			j, _ := sumsJob()
			j.Search = search.Group{Size: 2}
			j.Log = &log
			j.IgnoreWarnings = []string{"reward-constant"}
			c.change(&j)
			require.NoError(t, j.Play(t.Context(), discard))
			if c.want == "" {
				assert.Empty(t, log.String())
				return
			}
			assert.Regexp(t, c.want, log.String())
		})
	}
}

func TestTheFolderHasTheWarningsAsTheyWereShown(t *testing.T) {
	j, _ := sumsJob()
	j.Count = 1
	neverSubmits(&j)
	dir := newDir(t)
	must(j.Run(t.Context(), dir))
	assert.Contains(t, string(must(os.ReadFile(filepath.Join(dir, "warnings.json")))), "Raise Agent.MaxSteps")
}

// slowQueue takes a minute for each task, and calls atEnd before it says that it has no more.
type slowQueue struct {
	*queue
	atEnd func()
}

func (q slowQueue) Next(ctx context.Context) (rollout.Task, error) {
	time.Sleep(time.Minute)
	if len(q.tasks) == 0 {
		q.atEnd()
		return rollout.Task{}, io.EOF
	}
	return q.queue.Next(ctx)
}

// lines sends each line of a log to a channel.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestALongRunWarnsBeforeItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := make(lines, 10)
		j, _ := sumsJob()
		neverSubmits(&j)
		j.Count = 0
		j.Log = log
		j.IgnoreWarnings = []string{"reward-constant"}
		j.Feed = slowQueue{queueOf(j, 0, 1, 2, 3), func() { assert.Len(t, log, 1) }}
		require.NoError(t, j.Play(t.Context(), discard))
		require.Len(t, log, 2)
		assert.Contains(t, <-log, "[limit-reached]: so far, ")
		assert.Contains(t, <-log, "[limit-reached]: 32 of 32 rollouts")
	})
}
