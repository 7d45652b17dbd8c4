package batch_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/agent/batch"
	"focus/dataset"
	"focus/env"
	"focus/env/countdown"
	"focus/env/reply"
	"focus/env/reward"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/policy/tokenizer"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

func ask(id rollout.TaskID) rollout.Task {
	return rollout.Task{ID: id, Messages: []rollout.Message{rollout.User("What is 2 + 2?")}}
}

func replyJob(tasks ...rollout.Task) batch.Job {
	return batch.Job{
		Agent:  agent.Config{Policy: scripted.New(scripted.Say("4"))},
		Search: search.Group{Size: 2}, Rewards: constant(1, nil), Tasks: tasks, Log: io.Discard,
	}
}

var discard = batch.SinkFunc(func(batch.Group) error { return nil })

func TestAResumeDeletesNoRowsThatItWouldNotWriteAgain(t *testing.T) {
	j, model := sumsJob()
	j.Concurrency = 1
	j.Count = 0
	j.Tasks = queueOf(j, 0, 1, 2, 3).tasks
	dir := stopped(t, j, model, 30)
	before := must(dataset.Verify(dir))
	j.Resume = true
	for name, c := range map[string]struct {
		says   string
		change func(*batch.Job)
	}{
		"seed":  {"has the seed 3", func(j *batch.Job) { j.Agent.Seed++ }},
		"fewer": {"other tasks", func(j *batch.Job) { j.Tasks = j.Tasks[:3] }},
		"prompt": {"other tasks", func(j *batch.Job) {
			j.Tasks = queueOf(*j, 0, 1, 2, 3).tasks
			j.Tasks[3].Messages = ask("").Messages
		}},
		"feed": {"Feed cannot resume", func(j *batch.Job) {
			j.Tasks = nil
			j.Feed = queueOf(*j, 3)
		}},
	} {
		other := j
		c.change(&other)
		_, err := other.Run(t.Context(), dir)
		require.ErrorContains(t, err, c.says, name)
		require.ErrorContains(t, err, "Job.Reuse", name)
		require.Equal(t, before, must(dataset.Verify(dir)), name)
	}
	_, err := j.Run(t.Context(), dir)
	require.NoError(t, err)
}

// makesUnseeded makes one task, whose seed is 0.
type makesUnseeded struct{ env.Env }

func (e makesUnseeded) Abilities() env.Abilities {
	can := e.Env.Abilities()
	can.List = func(context.Context, int64, int, int) ([]rollout.Task, error) {
		return []rollout.Task{ask("made")}, nil
	}
	return can
}

func TestATaskWithoutASeedGetsThatOfATaskFile(t *testing.T) {
	own := ask("own")
	own.Seed = 7
	tasks := []rollout.Task{ask("a"), ask("b"), ask("made"), own}
	want := map[rollout.TaskID]int64{"a": rollout.DeriveSeed("task", "a"), "b": rollout.DeriveSeed("task", "b"), "made": 0, "own": 7}
	listed, fed := replyJob(tasks...), replyJob()
	fed.Feed = &queue{tasks: tasks, done: map[rollout.TaskID]error{}}
	for _, j := range []batch.Job{listed, fed} {
		j.Agent.Env = makesUnseeded{reply.Env{}}
		got := map[rollout.TaskID]int64{}
		require.NoError(t, j.Play(t.Context(), batch.SinkFunc(func(g batch.Group) error {
			got[g.Task.ID] = g.Task.Seed
			return nil
		})))
		assert.Equal(t, want, got)
	}
}

// templated shows the chat template of another model.
type templated struct {
	policy.Policy
	can policy.Abilities
}

func (p templated) Abilities() policy.Abilities { return p.can }

func TestAParserThatMisreadsAnswersStopsTheJob(t *testing.T) {
	const marked = "{% for m in messages %}<|im_start|>{{ m.role }}\n{% if m.role == 'assistant' %}<answer>{{ m.content }}</answer>{% else %}{{ m.content }}{% endif %}<|im_end|>\n{% endfor %}" +
		"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
	tok := must(tokenizer.LoadFS(policytest.Folder()))
	source := render.Source{Text: marked, Special: map[string]string{"eos_token": "<|im_end|>"}}
	j := replyJob(ask("a"))
	can := j.Agent.Policy.Abilities()
	can.Template = must(render.NewChat(must(render.NewTemplate(tok, render.Safe, source)), tok, render.Fork))
	j.Agent.Policy = templated{j.Agent.Policy, can}
	require.ErrorContains(t, j.Play(t.Context(), discard), "answer-misread")
}

func TestToolsThatTheModelDoesNotGetStopTheJob(t *testing.T) {
	j, model := sumsJob()
	j.Count = 0
	j.Tasks = queueOf(j, 0).tasks
	j.Tasks[0].Tools = []rollout.ToolSchema{policy.LookUp}
	require.ErrorContains(t, j.Play(t.Context(), discard), "tools-unread")
	assert.Zero(t, model.replies.Load())
}

func TestARewindNeedsAPartThatNamesMistakes(t *testing.T) {
	j, _ := sumsJob()
	j.Agent.Env = must(countdown.New(countdown.Config{}))
	j.Search = search.DefaultRewind()
	require.ErrorContains(t, j.Play(t.Context(), discard), "nothing in this job can name one")
}

func TestBuiltInRewardsNameNoMistake(t *testing.T) {
	task := ask("a")
	task.Truth = []byte(`"5"`)
	j := replyJob(task)
	j.Rewards = append(constant(0, nil), reward.Env(),
		must(reward.Exact(reward.ExactConfig{})), must(reward.Number(reward.NumberConfig{})),
		must(reward.Choice(reward.ChoiceConfig{})), must(reward.Regex(reward.RegexConfig{Pattern: "5"})))
	rewinding, punishing := j, j
	rewinding.Search = search.DefaultRewind()
	punishing.Credit.Method = credit.Mistake{Base: credit.BaseRLOO, Penalty: 1}
	require.ErrorContains(t, rewinding.Play(t.Context(), discard), "nothing in this job can name one")
	require.ErrorContains(t, punishing.Play(t.Context(), discard), "nothing in this job can name one")

	exact := must(reward.Exact(reward.ExactConfig{}))
	naming := exact
	naming.NoMistakeTurn = false
	naming.Score = func(ctx context.Context, samples []reward.Sample) []reward.Score {
		scores := exact.Score(ctx, samples)
		for i := range scores {
			scores[i].Extra = []byte(`{"mistake_turn": 0}`)
		}
		return scores
	}
	punishing.Rewards = []reward.Reward{naming}
	require.NoError(t, punishing.Play(t.Context(), batch.SinkFunc(func(g batch.Group) error {
		assert.Negative(t, slices.Min(g.Rows.Samples[0].Advantages), "equal rewards alone give no advantage")
		return nil
	})))
}

func TestARewardThatSkipsOneDrawOfATaskStopsTheJob(t *testing.T) {
	again := ask("a")
	again.Draw = 1
	j := replyJob(ask("a"), again)
	j.Rewards = append(j.Rewards, reward.Reward{Name: "moody", Score: func(_ context.Context, samples []reward.Sample) []reward.Score {
		scores := make([]reward.Score, len(samples))
		for i, s := range samples {
			if s.Task.Draw == 0 {
				scores[i].Value = new(1.0)
			}
		}
		return scores
	}})
	err := j.Play(t.Context(), discard)
	require.ErrorAs(t, err, new(*batch.BrokenError))
	require.ErrorContains(t, err, "gave None")
}

func TestReuseNeedsTheRepliesOfARunThatHasEnded(t *testing.T) {
	j := replyJob(ask("a"))
	j.Reuse = newDir(t)
	first := replyJob(ask("a"))
	errMeanwhile := sync.OnceValue(func() error { return j.Play(t.Context(), discard) })
	first.Rewards = []reward.Reward{reward.Func("mine", func(context.Context, reward.Sample) (float64, error) {
		assert.ErrorContains(t, errMeanwhile(), "the run is not finished")
		return 1, nil
	})}
	_, err := first.Run(t.Context(), j.Reuse)
	require.NoError(t, err)
	require.NoError(t, j.Play(t.Context(), discard))
	require.NoError(t, os.RemoveAll(filepath.Join(j.Reuse, "replies")))
	require.ErrorContains(t, j.Play(t.Context(), discard), "has no replies to use")
}

func TestTruncatedSamplingGivesAWarning(t *testing.T) {
	var log strings.Builder
	j := replyJob(ask("a"))
	j.Log = &log
	j.Agent.Sampling = rollout.SamplingParams{Temperature: 1, TopK: 5}
	require.NoError(t, j.Play(t.Context(), discard))
	assert.Contains(t, log.String(), "[sampling-truncated]")
}
