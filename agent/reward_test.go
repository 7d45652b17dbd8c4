package agent

import (
	"context"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// paying gives fixed answers to each step and to the end.
type paying struct {
	counting
	step, finish rollout.Transition
	can          env.Abilities
}

func (e paying) Abilities() env.Abilities { return e.can }

func (e paying) Step(_ context.Context, at env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return at, &e.step, nil
}

func (e paying) Finish(_ context.Context, at env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return at, &e.finish, nil
}

// playToLimit plays one step, after which the agent ends the rollout.
func (e paying) playToLimit(t *testing.T) (rollout.State, error) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say("go")), Env: e, MaxSteps: 1, FinalAnswer: new(false)})
	return a.Run(t.Context(), startAndAdvance(t, a, 0))
}

func scoresWith(outcome *float64, failure *rollout.Failure) env.Abilities {
	return env.Abilities{
		Score:        func(context.Context, env.Session) (*float64, error) { return outcome, nil },
		ScoreFailure: func(context.Context, env.Session) *rollout.Failure { return failure },
	}
}

func TestTheScoreAtALimit(t *testing.T) {
	raised := &rollout.Failure{Class: rollout.FailureTask, Cause: "raised"}
	for _, c := range []struct {
		name          string
		can           env.Abilities
		outcome, step *float64
	}{
		{"Finish gives it", env.Abilities{}, new(2.0), new(0.25)},
		{"Score comes before Finish", scoresWith(new(3.0), nil), new(3.0), new(0.25)},
		{"Score gives none", scoresWith(nil, nil), nil, new(0.25)},
		{"Score breaks", scoresWith(nil, raised), nil, nil},
		{"Score breaks under on_error zero", scoresWith(new(0.0), raised), new(0.0), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := paying{can: c.can}
			e.step.Reward = new(0.25)
			e.finish.Outcome = new(2.0)
			s, err := e.playToLimit(t)
			require.NoError(t, err)
			assert.Equal(t, rollout.Scores{Outcome: c.outcome, Step: c.step}, s.Scores())
			assert.Equal(t, rollout.StopMaxSteps, s.Reason())
			assert.True(t, s.Truncated)
		})
	}
}

func TestTheScoreAtALimitHasItsMistakeAndMetrics(t *testing.T) {
	can := scoresWith(new(0.0), nil)
	can.MistakeTurn = func(context.Context, env.Session) *int { return new(0) }
	can.Metrics = func(context.Context, env.Session) rollout.Metrics { return rollout.Metrics{"doors": 2} }
	s, err := paying{can: can}.playToLimit(t)
	require.NoError(t, err)
	assert.Equal(t, new(0), s.Settled.MistakeTurn)
	assert.Equal(t, rollout.Metrics{"doors": 2}, s.Settled.Metrics)
}

func TestAnErrorOfScoreIsNoReward(t *testing.T) {
	fails := func(context.Context, env.Session) (*float64, error) { return new(0.0), assert.AnError }
	s, err := paying{can: env.Abilities{Score: fails}}.playToLimit(t)
	assert.ErrorIs(t, err, assert.AnError)
	assert.Zero(t, s.Scores())
}

func TestWhichNumbersCanBeRewards(t *testing.T) {
	for v, usable := range map[float64]bool{
		-1e30: true, 1e30: true, -2e30: false, 2e30: false, math.Inf(1): false, math.NaN(): false,
	} {
		for name, e := range map[string]paying{
			"the reward of a step":  {step: rollout.Transition{Reward: &v}},
			"the outcome of a step": {step: rollout.Transition{Outcome: &v}},
			"that of Finish":        {finish: rollout.Transition{Outcome: &v}},
			"that of Score":         {can: scoresWith(&v, nil)},
		} {
			s, err := e.playToLimit(t)
			if usable {
				require.NoError(t, err, name)
				assert.Equal(t, v, reward(t, s), name)
				continue
			}
			require.Error(t, err, "%s is %v", name, v)
			assert.Equal(t, "reward_not_finite", rollout.InfrastructureFailure(err, "").Cause)
		}
	}
}

func TestATaskThatAllowsNoReplyHasNoReward(t *testing.T) {
	for _, c := range []struct{ name, prompt, prefill, cause string }{
		{"a prompt far above the window", strings.Repeat("long ", 100_000), "", "context_full"},
		{"a prefill that ends the reply", "count", "42<|im_end|>", "template_refused"},
	} {
		a := newAgent(t, Config{Policy: scripted.NewWindow(scripted.Say("42"), 1000)})
		start := rollout.NewState(rollout.Task{Prefill: c.prefill}, []rollout.Message{rollout.User(c.prompt)}, 0, nil)
		s, err := a.Run(t.Context(), start)
		require.NoError(t, err, c.name)
		require.Equal(t, rollout.StopFailed, s.Reason(), c.name)
		assert.Equal(t, c.cause, s.Failure.Cause)
		assert.Zero(t, s.Scores(), c.name)
	}
}

func TestUnusableRepliesInARowEndARolloutWithItsScore(t *testing.T) {
	const bad = "<tool_call>\n{oops\n</tool_call>"
	for _, c := range []struct {
		name   string
		limit  int
		stop   rollout.StopReason
		reward float64
	}{
		{"at the limit", 2, rollout.StopParseFailures, 1},
		{"a good reply begins the count again", 3, rollout.StopAnswered, 3},
		{"no limit", -1, rollout.StopAnswered, 3},
	} {
		model := scripted.New(scripted.Say(bad, add(1), bad, bad, add(2), "three"))
		s := playTask(t, newAgent(t, Config{Policy: model, MaxSteps: 9, MaxParseFailures: c.limit}))
		assert.Equal(t, c.stop, s.Reason(), c.name)
		assert.Equal(t, c.reward, reward(t, s), c.name)
	}
}
