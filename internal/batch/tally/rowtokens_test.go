package tally

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestRowsAreComparedWithTheLastOfTheirAgent(t *testing.T) {
	turn := func(prompt ...rollout.TokenID) *rollout.Turn {
		return rollout.NewTurn(rollout.NewTokens(prompt...), rollout.Completion{Tokens: []rollout.TokenID{0}})
	}
	fold := turn(7)
	helper := turn(8)
	unused := turn(1, 2)
	fold.Tag = rollout.TagFold
	helper.Agent = "helper"
	unused.Conversation = &rollout.Conversation{Unused: string(rollout.UnusedSuperseded)}
	var s rollout.State
	for _, next := range []*rollout.Turn{turn(1), turn(1, 0, 2), fold, helper, unused, turn(1, 0, 2, 3), turn(1)} {
		s = s.WithTurn(next)
	}
	assert.Equal(t, RowTokens{Rollouts: 1, All: 4 + 2 + 2 + 5 + 2, Repeated: 3 + 2}, rowTokensOf(&s))
}

func TestOnlyManyRepeatedTokensGiveAWarning(t *testing.T) {
	assert.Contains(t, RowTokens{2, 15000, 10000}.Warning(), "15000 tokens, 3.0 times the 5000")
	assert.Empty(t, RowTokens{2, 15001, 10000}.Warning())
	assert.Empty(t, RowTokens{3, 15000, 10000}.Warning())
	assert.Empty(t, RowTokens{}.Warning())
}
