package terminal

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/terminal/internal/termtask"
	"focus/internal/sandbox"
	"focus/rollout"
)

func taskOf(row string) rollout.Task {
	return rollout.Task{ID: "a", Row: []byte(row), Messages: []rollout.Message{rollout.User("Do it.")}}
}

const noTests = `{"setup": "true"}`

func TestTheLastAnswerGivesTheOutcome(t *testing.T) {
	ended := &rollout.Failure{Class: rollout.FailureTask, Cause: causeEnded, Detail: "full"}
	for _, c := range []struct {
		name, row string
		last      answer
		want      rollout.Transition
	}{
		{"tests", needsFile, answer{Text: "ok", Outcome: new(0.5), MistakeTurn: new(2), Metrics: rollout.Metrics{"a": 1}}, rollout.Transition{Outcome: new(0.5), Report: "ok", MistakeTurn: new(2), Metrics: rollout.Metrics{"a": 1}}},
		{"no tests", noTests, answer{Text: "the output of a command"}, rollout.Transition{}},
		{"an ended sandbox", needsFile, answer{Text: "full", Ended: true}, rollout.Transition{Outcome: new(0.0), Report: "full", Failure: ended}},
		{"an ended sandbox and no tests", noTests, answer{Text: "full", Ended: true}, rollout.Transition{Report: "full", Failure: ended}},
	} {
		t.Run(c.name, func(t *testing.T) {
			task, err := termtask.Read(taskOf(c.row))
			require.NoError(t, err)
			got := rollout.Transition{Outcome: new(-1.0)}
			c.last.writeOutcome(task, &got)
			assert.Equal(t, c.want, got)
		})
	}
}

func TestOnlyErrorsOfTheModelBecomeAnswers(t *testing.T) {
	got, err := asAnswer(answer{}, fmt.Errorf("%w: no space", sandbox.ErrEnded))
	require.NoError(t, err)
	assert.Equal(t, answer{Text: "[the sandbox has ended: no space]", Cause: causeEnded, Ended: true}, got)

	got, err = asAnswer(answer{}, fmt.Errorf("%w: no bash", sandbox.ErrRefused))
	require.NoError(t, err)
	assert.Equal(t, answer{Text: "error: in the sandbox: no bash", Cause: causeNoShell}, got)

	outage := errors.New("the host has no memory")
	_, err = asAnswer(answer{}, outage)
	assert.Equal(t, outage, err)
}

func TestHowAnEpisodeEnds(t *testing.T) {
	const block = "```bash\ntouch done\n```"
	for _, c := range []struct {
		name   string
		config Config
		// All actions go to Step, and then final goes to Finish if there is one.
		actions []rollout.Action
		final   rollout.Action
		want    float64
	}{
		{name: "a fenced command", actions: []rollout.Action{rollout.Text{Content: block}, rollout.Text{}}, want: 1},
		{name: "a fenced command without calls", actions: []rollout.Action{rollout.Calls{Content: block}, rollout.Text{}}, want: 1},
		{name: "a fenced command in segments", actions: []rollout.Action{rollout.TokenChunk{Final: true, Reply: block}}, final: rollout.Text{}, want: 1},
		{name: "a segment that is not the last", actions: []rollout.Action{rollout.TokenChunk{Reply: block}}, final: rollout.Text{}},
		{name: "a block where only tools count", config: Config{Fenced: new(false)}, actions: []rollout.Action{rollout.Text{Content: block}}},
		{name: "a block after a tool call", actions: []rollout.Action{bash("true"), rollout.Text{Content: block}}},
		{name: "a command in the final answer", final: bash("touch done")},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := opened(t, c.config, t.TempDir())
			start, err := e.Reset(t.Context(), taskOf(needsFile)) // no agent opens this workspace
			require.NoError(t, err)
			p := &played{t, e, start.Session}
			tr := &rollout.Transition{}
			for _, a := range c.actions {
				require.False(t, tr.Done)
				tr = p.step(a)
				require.Equal(t, a, tr.Action)
			}
			if c.final != nil {
				require.False(t, tr.Done)
				_, tr, err = e.Finish(t.Context(), p.Session, c.final)
				require.NoError(t, err)
			}
			require.True(t, tr.Done)
			assert.Equal(t, new(c.want), tr.Outcome)
			assert.NotEqual(t, rollout.StopTimeLimit, tr.Stop)
		})
	}
}

func TestASessionOfAnotherEnvironmentIsAnError(t *testing.T) {
	e := &Env{}
	_, _, err := e.Step(t.Context(), env.Session{}, rollout.Text{})
	assert.ErrorIs(t, err, errNoWorkspace)
	_, _, err = e.Finish(t.Context(), env.Session{}, rollout.Text{})
	assert.ErrorIs(t, err, errNoWorkspace)
}

func TestATaskWithoutTestsHasNoOutcome(t *testing.T) {
	e := opened(t, Config{}, t.TempDir())
	e.job.Rewards = true
	end := begin(nil, t, e, noTests).step(rollout.Text{})
	assert.True(t, end.Done)
	assert.Nil(t, end.Outcome)
}
