package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/fault/notice"
)

func TestARewardThatComparesGetsNoSingleRolloutWithoutAWarning(t *testing.T) {
	compares := func(j *job) { j.source.Rewards[0].Compares = true }
	assumed := func(j *job) { j.source.Rewards[0].ComparesAssumed = true }
	early := func(j *job) { j.script.readsRewards = true }
	for _, c := range []struct {
		name  string
		edges tree
		with  settings
		cause string
	}{
		{"a group", tree{won, lost}, settings{compares}, ""},
		{"a search that reads rewards", tree{won, lost}, settings{compares, early}, "this search.*reward-alone"},
		{"a group of one", tree{won}, settings{compares}, "no other rollout.*reward-alone"},
		{"the other rollout has failed", tree{won, failing(lost, errBug, errBug)}, settings{compares}, "had failed.*group-thinned"},
		{"it does not compare", tree{won, lost}, settings{early}, ""},
		{"a list by convention, in a search", tree{won, lost}, settings{compares, assumed, early}, "this search.*reward-alone"},
		{"a list by convention, in a group of one", tree{won}, settings{compares, assumed}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			warnings := notice.New(notice.Rules{})
			listen := func(j *job) { j.adviser.Warnings = warnings }
			anyNumber := scoredBy(1, func(samples []reward.Sample) []reward.Score { return make([]reward.Score, len(samples)) })
			play(t, c.edges, append(settings{anyNumber, listen}, c.with...)...)
			got := warnings.All()
			if c.cause == "" {
				require.Empty(t, got)
				return
			}
			require.Len(t, got, 1)
			require.Regexp(t, "reward0 .*"+c.cause, got[0].String())
		})
	}
}
