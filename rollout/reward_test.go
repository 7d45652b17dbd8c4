package rollout_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

// stepped returns a rollout with a task turn for each answer of the environment.
func stepped(answers ...rollout.Transition) rollout.State {
	var s rollout.State
	for _, answer := range answers {
		s = s.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Transition: &answer})
	}
	return s
}

// settled ends a rollout at a limit, with the environment's score for it.
func settled(s rollout.State, score rollout.Transition) rollout.State {
	s = s.Ended(rollout.StopMaxSteps, nil)
	s.Settled = &score
	return s
}

func judged(s rollout.State, parts ...rollout.Part) rollout.State {
	s.Parts = parts
	return s
}

func part(weight, value float64) rollout.Part { return rollout.Part{Weight: weight, Value: &value} }

func orNil(value float64, has bool) *float64 {
	if !has {
		return nil
	}
	return &value
}

func TestTheRewardOfARollout(t *testing.T) {
	var (
		raised     = &rollout.Failure{Class: rollout.FailureTask}
		shown      = &rollout.Failure{Class: rollout.FailureVisible}
		step       = rollout.Transition{Reward: new(0.25)}
		win        = rollout.Transition{Done: true, Outcome: new(1.0)}
		broke      = rollout.Transition{Done: true, Broke: true, Failure: raised, Stop: rollout.StopTimeLimit}
		brokeZero  = rollout.Transition{Done: true, Broke: true, Failure: raised, Outcome: new(0.0)}
		won        = stepped(step, win)
		afterStep  = func(end rollout.Transition) rollout.State { return stepped(step, end) }
		afterGiven = stepped(step, rollout.Transition{}, step).AsGiven().WithTurn(slices.Collect(won.Turns())...)
	)
	for _, c := range []struct {
		name                  string
		state                 rollout.State
		outcome, step, reward *float64
	}{
		{"nobody has scored", stepped(rollout.Transition{Done: true}), nil, nil, nil},
		{"an outcome alone", stepped(win), new(1.0), nil, new(1.0)},
		{"steps alone", stepped(step, step), nil, new(0.5), new(0.5)},
		{"steps and an outcome", won, new(1.0), new(0.25), new(1.25)},
		{"two outcomes", stepped(rollout.Transition{Outcome: new(-3.0)}, win), new(-2.0), nil, new(-2.0)},
		{"given turns count", afterGiven, new(1.0), new(0.75), new(1.75)},
		{"the outcome at a limit", settled(stepped(step), win), new(1.0), new(0.25), new(1.25)},
		{"a step reward at a limit", settled(stepped(step), step), nil, new(0.5), new(0.5)},

		{"the job replaces the environment", judged(afterGiven, part(2, 3)), new(6.0), nil, new(6.0)},
		{"parts have weights", judged(won, part(2, 3), part(-0.5, 4), part(0, 9)), new(4.0), nil, new(4.0)},
		{"one part does not apply", judged(won, rollout.Part{Weight: 1}, part(2, 3)), new(6.0), nil, new(6.0)},
		{"no part applies", judged(won, rollout.Part{Weight: 1}), nil, nil, nil},
		{"one part broke", judged(won, part(2, 3), rollout.Part{Failure: raised}), nil, nil, nil},
		{
			"one part broke under on_error zero",
			judged(won, part(2, 3), rollout.Part{Weight: 1, Value: new(0.0), Failure: raised}), new(6.0), nil, new(6.0),
		},

		{"a broken episode loses its steps", afterStep(broke), nil, nil, nil},
		{"a broken episode loses the job's rewards", judged(afterStep(broke), part(2, 3)), nil, nil, nil},
		{"the score at a limit broke", settled(stepped(step), broke), nil, nil, nil},
		{"on_error zero is for the whole rollout", afterStep(brokeZero), new(0.0), nil, new(0.0)},
		{"on_error zero replaces the job's rewards", judged(afterStep(brokeZero), part(2, 3)), new(0.0), nil, new(0.0)},
		{"on_error zero at a limit", settled(stepped(step), brokeZero), new(0.0), nil, new(0.0)},

		{"an error in place of a score", afterStep(rollout.Transition{Done: true, Failure: raised}), nil, nil, nil},
		{
			"an error in place of a score, with a reason",
			afterStep(rollout.Transition{Done: true, Failure: raised, Stop: rollout.StopEnvDone}), nil, nil, nil,
		},
		{
			"an error beside an outcome",
			afterStep(rollout.Transition{Done: true, Failure: raised, Outcome: new(1.0)}),
			new(1.0), new(0.25), new(1.25),
		},
		{
			"an error beside a step reward",
			afterStep(rollout.Transition{Done: true, Failure: raised, Reward: new(1.0)}), nil, new(1.25), new(1.25),
		},
		{
			"the policy has used up its time",
			afterStep(rollout.Transition{Done: true, Failure: raised, Stop: rollout.StopTimeLimit}),
			nil, new(0.25), new(0.25),
		},
		{"a visible error", afterStep(rollout.Transition{Done: true, Failure: shown}), nil, new(0.25), new(0.25)},
		{"an error that ends nothing", afterStep(rollout.Transition{Failure: raised}), nil, new(0.25), new(0.25)},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, rollout.Scores{Outcome: c.outcome, Step: c.step}, c.state.Scores())
			assert.Equal(t, c.reward, orNil(c.state.Reward()), "reward")
			assert.Equal(t, c.reward, orNil(c.state.Return()), "return")
		})
	}
}

func TestPenaltiesLowerTheReturnAndNotTheReward(t *testing.T) {
	malformed := &rollout.Turn{Tag: rollout.TagFold, Penalty: -0.125}
	unscored := rollout.State{}.WithTurn(malformed, malformed)
	for _, c := range []struct {
		name          string
		state         rollout.State
		reward, total *float64
	}{
		{"the environment scores", settled(unscored, rollout.Transition{Outcome: new(1.0)}), new(1.0), new(0.75)},
		{"the job scores", judged(unscored, part(1, 2)), new(2.0), new(1.75)},
		{"nobody scores", unscored, nil, nil},
	} {
		assert.Equal(t, c.reward, orNil(c.state.Reward()), c.name)
		assert.Equal(t, c.total, orNil(c.state.Return()), c.name)
	}
}

func TestWhichEndsAreScoredAndTruncated(t *testing.T) {
	unscored := []rollout.StopReason{"cancelled", "failed"}
	limits := []rollout.StopReason{"max_steps", "max_tokens", "context_full", "fold_stuck", "time_limit"}
	for why := range rollout.StopReasons() {
		s := stepped(rollout.Transition{Reward: new(1.0)}).Ended(why, nil)
		_, scored := s.Reward()
		assert.Equal(t, !slices.Contains(unscored, why), scored, "%s is scored", why)
		assert.Equal(t, slices.Contains(limits, why), s.Truncated, "%s is truncated", why)
		assert.True(t, rollout.State{Truncated: true}.Ended(why, nil).Truncated, "%s after a cut reply", why)
	}
	assert.Equal(t, rollout.StopEnvDone, stepped(rollout.Transition{Done: true}).Reason())
	assert.False(t, stepped(rollout.Transition{Outcome: new(1.0)}).Done())
}

func TestTheRewardOfAnAgent(t *testing.T) {
	own := rollout.AgentScores{"x": new(4.0), "exempt": nil}
	byProgram := settled(stepped(), rollout.Transition{Outcome: new(1.0), Agents: own})
	byJob := judged(stepped(), rollout.Part{Weight: 2, Value: new(1.0), Agents: own}, part(1, 0.5))
	for _, c := range []struct {
		name             string
		state            rollout.State
		hasOwn           bool
		x, exempt, whole *float64
	}{
		{"the program scores agents", byProgram, true, new(4.0), nil, new(1.0)},
		{"one of two rewards does", byJob, true, new(8.5), new(0.5), new(2.5)},
		{"the job replaces the program", judged(byProgram, part(1, 3)), false, new(3.0), new(3.0), new(3.0)},
		{"nobody scores", settled(stepped(), rollout.Transition{}), false, nil, nil, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.hasOwn, c.state.HasAgentScores())
			assert.Equal(t, c.x, orNil(c.state.ScoredAs("x").Reward()))
			assert.Equal(t, c.exempt, orNil(c.state.ScoredAs("exempt").Reward()))
			assert.Equal(t, c.whole, orNil(c.state.ScoredAs("unlisted").Reward()))
			assert.Equal(t, c.whole, orNil(c.state.Reward()), "the state stays as it was")
		})
	}
}

func TestTheHackOfARollout(t *testing.T) {
	hack := &rollout.Hack{Name: "skips_tests"}
	honest := stepped(rollout.Transition{})
	for name, s := range map[string]rollout.State{
		"in the last step": stepped(rollout.Transition{Done: true, Hack: hack}),
		"at a limit":       settled(honest, rollout.Transition{Hack: hack}),
		"by a reward":      judged(honest, part(1, 1), rollout.Part{Hack: hack}),
	} {
		assert.Equal(t, hack, s.Hack(), name)
	}
	assert.Nil(t, honest.Hack())
}

type refusal struct{ error }

func (refusal) Cause() string { return "refused" }

func TestAnErrorIsNeverAFailureOfThePolicy(t *testing.T) {
	for cause, err := range map[string]error{"fallback": assert.AnError, "refused": refusal{assert.AnError}} {
		want := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause, Detail: err.Error()}
		assert.Equal(t, want, rollout.InfrastructureFailure(err, "fallback"))
	}
}

func TestTheMetricsOfARolloutComeFromItsLastStepFirst(t *testing.T) {
	reports := func(doors float64) rollout.Transition {
		return rollout.Transition{Metrics: rollout.Metrics{"doors": doors, "": 9, "two\nlines": 9, "huge": -2e30}}
	}
	s := stepped(reports(1)).AsGiven().WithTurn(turn("r", "N", fold), stepped(reports(2)).Last())
	var values []float64
	for _, v := range settled(s, reports(3)).Metrics() {
		values = append(values, v)
	}
	assert.Equal(t, []float64{3, 2, 1}, values)
	assert.Equal(t, rollout.Metrics{"doors": 2}, reports(1).Metrics.With(reports(2).Metrics))
}
