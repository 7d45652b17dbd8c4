package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestRewardsGetTheNotesBeforeTheFirstReply(t *testing.T) {
	fold := func(notes string, version int) *rollout.Turn {
		return &rollout.Turn{Tag: rollout.TagFold, Accepted: true, ContextVersion: version, Reply: new(rollout.Assistant(notes))}
	}
	unused := fold("unused", 2)
	unused.Accepted = false
	reply := &rollout.Turn{Tag: rollout.TagTask, Reply: new(rollout.Assistant("Lima")), Transition: &rollout.Transition{}}
	turns := []*rollout.Turn{fold("draft", 0), fold("first", 0), fold("second", 1), unused, reply, fold("third", 2)}

	for name, start := range map[string]rollout.State{"from the root": {}, "after a given turn": {Given: []*rollout.Turn{reply}}} {
		got, err := new(rewardScorer).sample(start.WithTurn(turns...))
		require.NoError(t, err)
		require.Equal(t, []string{"first", "second", "third"}, got.Notes, name)
	}
}
