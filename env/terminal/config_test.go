package terminal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/terminal/internal/termtask"
	"focus/internal/fault/blame"
)

func TestValidate(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Config
		key    string
	}{
		{name: "no key"},
		{name: "the least limits", config: Config{Edit: true, Fenced: new(false), Keep: []string{"/"}, Limits: Limits{CallTime: 100 * time.Millisecond, ResultBytes: 16}}},
		{name: "the largest limits", config: Config{Fenced: new(true), Limits: Limits{CallTime: 1000 * time.Hour, ResultBytes: 16 << 20}}},
		{"edit without tools", Config{Edit: true, Fenced: new(true)}, "edit"},
		{"negative parallel", Config{Parallel: -1}, "parallel"},
		{"a short call", Config{Limits: Limits{CallTime: time.Millisecond}}, "limits.call_time"},
		{"a long call", Config{Limits: Limits{CallTime: 1001 * time.Hour}}, "limits.call_time"},
		{"a negative episode", Config{Limits: Limits{EpisodeTime: -1}}, "limits.episode_time"},
		{"a small result", Config{Limits: Limits{ResultBytes: 15}}, "limits.result_bytes"},
		{"a large result", Config{Limits: Limits{ResultBytes: 17 << 20}}, "limits.result_bytes"},
		{"negative calls", Config{Limits: Limits{RoundCalls: -1}}, "limits.round_calls"},
		{"a relative path", Config{Keep: []string{"app"}}, "keep"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := c.config.Validate()
			if c.key == "" {
				assert.NoError(t, err)
				return
			}
			require.Error(t, err)
			assert.Regexp(t, "^"+c.key+": [^\n]*$", err.Error())
		})
	}
}

func TestWhatTheModelIsOffered(t *testing.T) {
	for _, c := range []struct {
		name        string
		config      Config
		callsUnread bool
		tools       int
	}{
		{name: "tools by default", tools: 1},
		{name: "edit too", config: Config{Edit: true}, tools: 2},
		{name: "blocks by the key", config: Config{Fenced: new(true)}},
		{name: "blocks if calls cannot be read", callsUnread: true},
		{name: "the key decides", config: Config{Fenced: new(false)}, callsUnread: true, tools: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, err := New(c.config, Job{})
			require.NoError(t, err)
			if c.callsUnread {
				assert.Equal(t, c.tools == 0, e.Abilities().WithoutToolCalls() != "", "a change is announced")
			}
			assert.Len(t, e.Abilities().Tools, c.tools)
			assert.True(t, e.Abilities().IgnoresFinalAnswer)
			start, err := e.Reset(t.Context(), taskOf(needsFile))
			require.NoError(t, err)
			assert.Equal(t, c.tools == 0, start.Messages[0].Content == fencedInstruction)
			assert.NoError(t, e.Abilities().Close())
		})
	}
}

func TestATaskWithoutTestsNeedsARewardOfTheJob(t *testing.T) {
	assert.NoError(t, (&Env{job: Job{Rewards: true}, runner: new(termtask.Runner)}).checkTask(t.Context(), taskOf(noTests)))
	assert.ErrorContains(t, (&Env{}).checkTask(t.Context(), taskOf(noTests)), "the job has no reward")
	_, err := (&Env{}).checkWith(new(termtask.Runner).Check)(t.Context(), taskOf(noTests))
	assert.Equal(t, blame.Refused, blame.Of(err))
}

func TestTheRewardKeyReachesTheTask(t *testing.T) {
	task, err := (&Env{config: Config{RewardKey: "accuracy"}, runner: new(termtask.Runner)}).read(taskOf(`{"test": "true"}`))
	require.NoError(t, err)
	assert.Equal(t, "accuracy", task.RewardKey)
}
