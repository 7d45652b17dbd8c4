package engine_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/rollout"
	"focus/search/credit"
)

// failsWith ends a rollout as a player does that knows that no other try would help.
func failsWith(cause string) move {
	return func(s rollout.State) rollout.State {
		return s.Ended(rollout.StopFailed, &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause})
	}
}

func TestOnlyABranchThatHasReturnedToItsForkTakesItsWeightWithIt(t *testing.T) {
	for cause, want := range map[string]float32{"server": 2, blame.CauseReplayDiffers: 4, blame.NotReproduced + "prompt": 4} {
		got := play(t, tree{root(reply), from(1, end(1)), from(1, failsWith(cause))}, func(j *job) { j.source.RootWeight.Planned = 4 })
		row := got.rows.Samples[0]
		assert.Equal(t, want, row.Weights[row.PromptLen], cause)
	}
}

func TestOnlyASurvivorThatTheInfrastructureEndsIsARisk(t *testing.T) {
	// With this chance, the lot of this test's seed lets the branch go on.
	survivor := func(last move) edge {
		e := from(1, last)
		e.Chance = 0.999
		return e
	}
	linear := func(j *job) { j.credit.Method = credit.Pairs{} }
	for want, trees := range [][]tree{
		{{root(reply), survivor(unscored), root(end(1))}, {root(reply), survivor(end(1)), root(failsWith("server"))}},
		{{root(reply), survivor(failsWith("server")), root(end(1))}},
	} {
		for _, edges := range trees {
			assert.Equal(t, want, play(t, edges, linear).count.Risks[tally.RiskSurvivor])
		}
	}
}
