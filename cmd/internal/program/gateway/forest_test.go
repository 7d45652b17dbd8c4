package gateway

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
)

func TestForestFindsItsReplyInALaterRequest(t *testing.T) {
	for _, c := range []struct {
		name     string
		history  []string
		outcome  outcome
		anchored bool
	}{
		{"unchanged", []string{"go", "a long reply", "on"}, outcomeSame, true},
		{"with blanks", []string{"go", " a long reply ", "on"}, outcomeTolerated, true},
		{"with more text", []string{"go", "a long reply, and more", "on"}, outcomeExtended, true},
		{"rewritten", []string{"go", "something else", "on"}, outcomeChanged, false},
		{"behind another question", []string{"stop", "a long reply", "on"}, outcomeMoved, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newForest(modelSaying(t, "a long reply", agent.Config{}, Rules{}), newCounter())
			first := answerIn(t, f, chatRequest("go"))
			second := answerIn(t, f, chatRequest(c.history...))
			require.Equal(t, c.outcome, second.outcome)
			require.Same(t, first, second.predecessor)
			require.Equal(t, c.anchored, second.anchor == first)
		})
	}
}

func TestForestKeepsNothingOfARefusedRequestOrARemovedTurn(t *testing.T) {
	f := newForest(modelSaying(t, "a", agent.Config{}, Rules{}), newCounter())
	next, known := turnIn(t, f, chatRequest("go"))
	require.Empty(t, known.children)

	next.id = "id"
	f.addMessages(next, known)
	f.addTurn(next)
	_, found := f.locate(chatRequest("go"))
	require.Same(t, next, found.retried, "nobody waits for the reply, so an equal request is a retry")
	require.Equal(t, 1, f.steps())

	f.removeTurn(next)
	_, found = f.locate(chatRequest("go"))
	require.Nil(t, found.retried)
	require.Zero(t, f.steps())
	require.ErrorContains(t, f.completeHistory(&wire.Request{Previous: "id"}), "names no response")
}
