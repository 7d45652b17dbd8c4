package method

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// inPythonsPlace is a manager that runs a test where Python's `compact` would run, once after the second turn.
type inPythonsPlace struct {
	contexts.Base
	run func(*questions)
}

func (inPythonsPlace) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return s.Len() == 2
}

func (m inPythonsPlace) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	v := &managerCall{manager: &manager{build: buildSummarize}, c: &c, asked: c.Asked}
	m.run(&questions{managerCall: v, Asked: c.Asked})
	return contexts.Result{}, contexts.ErrDeclined
}

// duringAFold calls run with the questions of a manager. The model writes the given notes.
func duringAFold(t *testing.T, notes string, run func(*questions)) {
	hasRun := false
	reading{notes: notes}.play(t, inPythonsPlace{run: func(qs *questions) {
		hasRun = true
		run(qs)
	}})
	require.True(t, hasRun)
}

func TestTheAnswerToPythonPlacesTheNotes(t *testing.T) {
	// The conversation has a seed of two messages, and two turns of two.
	for count, want := range map[int][3]int{6: {2, 1, 2}, 7: {0, 5, 0}} {
		duringAFold(t, strings.Repeat("n", 100), func(qs *questions) {
			got, err := qs.callBuiltIn(t.Context(), qs, &builtInCall{Section: `{"keep_turns": 1}`, Count: count}, "")
			require.NoError(t, err)
			assert.Equal(t, want, [3]int{got.Head, len(got.Messages), got.Tail})
			require.Len(t, got.Replies, 1)
			assert.True(t, got.Replies[0].Truncated)
			assert.Equal(t, rollout.StopMaxTokens, got.Replies[0].Stop)
			assert.Equal(t, 1, qs.questions)
		})
	}
}

// drawing is an agent for which the id that ends a reply is an image token.
type drawing struct{ contexts.Agent }

func (a drawing) Abilities() policy.Abilities {
	can := a.Agent.Abilities()
	can.PictureIDs = []rollout.TokenID{scripted.IMEnd}
	return can
}

func TestTheAnswerToPythonCannotExcuseAnImageToken(t *testing.T) {
	duringAFold(t, " ", func(qs *questions) {
		qs.c.Agent = drawing{qs.c.Agent}
		_, err := qs.callBuiltIn(t.Context(), qs, &builtInCall{Section: "{}", Count: 6}, "")
		assert.ErrorAs(t, err, new(*contexts.IncompleteError))
		assert.Len(t, qs.Turns, 1)
	})
}

func TestTheAnswerToPythonFollowsItsSubAgents(t *testing.T) {
	duringAFold(t, "", func(qs *questions) {
		workspace := &struct{ rollout.Workspace }{}
		acted := &questions{Asked: &contexts.Asked{HasActed: true, Env: "later", Workspace: workspace}}
		c, err := qs.compactionForBuiltIn(acted, nil)
		require.NoError(t, err)
		assert.Equal(t, "later", c.State)
		assert.Same(t, workspace, c.Workspace)
	})
}

func TestTheAnswerToPythonIsKnownWhenItComesBack(t *testing.T) {
	notes := func(text string) rollout.Message {
		return rollout.Message{Role: rollout.RoleUser, Content: text, Summary: true}
	}
	var b builtInFolds
	for _, text := range []string{"first", "second", ""} {
		b.keep(contexts.Result{Messages: []rollout.Message{rollout.User("task"), notes(text)}, Effect: text}, &builtInCall{})
	}
	b.keep(contexts.Result{Messages: []rollout.Message{notes("caf\xc3")}}, &builtInCall{Messages: []item{}})

	require.NotNil(t, b.resultWith([]rollout.Message{rollout.User("task"), notes("second")}))
	assert.Equal(t, "second", b.resultWith([]rollout.Message{rollout.User("task"), notes("second")}).Effect)
	assert.Nil(t, b.resultWith([]rollout.Message{notes("caf\xc3")}), "it was made from edited messages")
	assert.True(t, b.isNotes(rollout.User("Notes: first")))
	assert.True(t, b.isNotes(rollout.User("caf\ufffd")))
	assert.False(t, b.isNotes(rollout.Assistant("first")))
	assert.False(t, b.isNotes(rollout.User("task")))
}
