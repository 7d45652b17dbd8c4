package engine_test

import (
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// usersEnv makes the environment one that has the key on_error.
func usersEnv(onError string) setting {
	return func(j *job) {
		j.source.EnvSection = "env"
		j.source.EnvOnError = onError
		j.source.EnvScores = true
	}
}

func groupsOfOne(j *job) { j.config.Strategy.Rollouts = 1 }

func searchReadsRewards(j *job) { j.script.readsRewards = true }

// inTurn adds a reward that gets one rollout in each call, and gives these scores one after the other.
func inTurn(all ...reward.Score) setting {
	return scoredBy(1, func([]reward.Sample) []reward.Score {
		next := all[:1]
		all = all[1:]
		return next
	})
}

var (
	noScore    = reward.Score{}
	stepRaises = root(answered(rollout.Transition{Done: true, Broke: true, Failure: raised}))
)

func TestBrokenCodeStopsTheJobBeforeItsGroupIsWritten(t *testing.T) {
	two := tree{won, won}
	second := func(s reward.Score) setting { return scores(1, value(4), s) }
	panics := scoredBy(1, func([]reward.Sample) []reward.Score { panic("a bug") })
	status500 := blame.Failure(blame.Infrastructure, reward.CauseUnreachable, errBug)
	for _, c := range []struct {
		name string
		tree tree
		with settings
		want engine.BrokenError
	}{
		{"it raises", two, settings{second(reward.Score{Failure: raised})}, engine.BrokenError{What: "the reward reward0 broke"}},
		{"NaN", two, settings{second(value(math.NaN()))}, engine.BrokenError{What: "the reward reward0 broke"}},
		{"zero does not cover a panic", two, settings{panics, onErrorZero}, engine.BrokenError{What: "the reward reward0 broke", OnlySkip: true}},
		{"too few scores", two, settings{values(1)}, engine.BrokenError{What: "the reward reward0 broke", OnlySkip: true}},
		{"its service fails", two, settings{second(reward.Score{Failure: status500})}, engine.BrokenError{What: "the reward reward0 broke", OnlySkip: true, MayPass: true}},
		{"None beside a number", two, settings{second(noScore)}, engine.BrokenError{What: "the reward reward0 gave None"}},
		{"None of one of two rewards", two, settings{values(1, 1), second(noScore)}, engine.BrokenError{What: "the reward reward1 gave None"}},
		{"None and a number in two calls", two, settings{inTurn(noScore, value(1)), searchReadsRewards}, engine.BrokenError{What: "the reward reward0 gave None"}},
		{"None in a group of one", tree{won}, settings{scores(1, noScore), groupsOfOne}, engine.BrokenError{What: "the reward reward0 gave None"}},
		{"step raises", tree{won, stepRaises}, settings{usersEnv("")}, engine.BrokenError{What: "the environment broke"}},
		{"the environment forgets its 0", tree{won, root(unscored)}, settings{usersEnv("")}, engine.BrokenError{What: "the environment gave None"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := play(t, c.tree, c.with...)
			got, ok := errors.AsType[*engine.BrokenError](j.err)
			require.True(t, ok, "%v", j.err)
			assert.Equal(t, c.want, engine.BrokenError{What: got.What, OnlySkip: got.OnlySkip, MayPass: got.MayPass})
			assert.Equal(t, `"a"`, got.Reply)
			assert.Empty(t, j.rows.Samples)
			assert.ErrorIs(t, j.handedBack, engine.ErrDropped)
		})
	}
}

func TestWhatDoesNotStopTheJob(t *testing.T) {
	var (
		two      = tree{won, won}
		ofScript = func(j *job) { j.source.Rewards[0].OfScript = true }
		drops    = func(j *job) { j.source.EnvDrops = true }
		passesOn = func(j *job) { j.source.Rewards = []engine.Reward{{Reward: reward.Env(), Weight: 1}} }
		observes = func(j *job) { j.source.Rewards[1].Uncounted = true }
		builtIn  = reward.Score{Failure: scoring.OfBuiltIn(blame.Failure(blame.Refused, reward.CauseNotANumber, errBug))}
		noReward = rows{"4: +0", "none: no credit"}
		zero     = rows{"4: +2", "0: -2"}
	)
	checkRows(t, []rowsCase{
		{"a reward of weight 0 raises", two, settings{values(4, 0), scores(0, value(1), reward.Score{Failure: raised}), observes}, zero},
		{"a reward of weight 0 gives None", two, settings{values(4, 0), scores(0, value(1), noScore), observes}, zero},
		{"a built-in reward has no score", two, settings{scores(1, value(4), builtIn)}, noReward},
		{"None in a script of TRL", two, settings{scores(1, value(4), noScore), ofScript}, noReward},
		{"None of one of two rewards in a group of one", tree{won}, settings{scores(1, noScore), values(4), groupsOfOne}, rows{"4: +0"}},
		{"zero in a group of one", tree{won}, settings{scores(1, noScore), groupsOfOne, onErrorZero}, rows{"0: +0"}},
		{"zero for a search that reads rewards", two, settings{inTurn(value(4), noScore), searchReadsRewards, onErrorZero}, zero},
		{"the environment drops a rollout", tree{root(end(4)), root(unscored)}, settings{usersEnv(""), drops}, noReward},
		{"the reward env passes on such a drop", tree{root(end(4)), root(unscored)}, settings{passesOn, drops}, noReward},
		{"skip for step", tree{root(end(4)), stepRaises}, settings{usersEnv(scoring.OnErrorSkip)}, noReward},
		{"zero for step", tree{root(end(4)), stepRaises}, settings{usersEnv(scoring.OnErrorZero)}, zero},
		{"zero for the environment's None", tree{root(end(4)), root(unscored)}, settings{usersEnv(scoring.OnErrorZero)}, zero},
	})
}
