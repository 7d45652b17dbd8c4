package search

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

var aQuestion = Question{Messages: []rollout.Message{rollout.User("Why?")}}

// answerWith returns an Ask whose calls cost one turn each.
func answerWith(replies ...Reply) func(context.Context, []Question, func(Cost) bool) ([]Reply, Cost, error) {
	return func(_ context.Context, _ []Question, fits func(Cost) bool) ([]Reply, Cost, error) {
		if !fits(Cost{Turns: 1}) {
			return nil, Cost{}, ErrEnded
		}
		return replies, Cost{Turns: 1}, nil
	}
}

func TestQuestionsAreChargedUntilTheBudgetEndsTheSearch(t *testing.T) {
	answered := 0
	p := newFuncPlay(t, Func{Budget: Cost{Turns: 3}, Run: body(func(tree *FuncTree) error {
		for {
			if _, err := tree.Ask(aQuestion); err != nil {
				return err
			}
			answered++
		}
	}).run})
	p.can.Ask = answerWith(Reply{})
	require.NoError(t, p.grow(t.Context()))
	assert.Equal(t, 3, answered)
	assert.False(t, p.run.Returned())
}

func TestAFuncNeverSeesTheOutageOfAQuestion(t *testing.T) {
	errDown := errors.New("the server is down")
	starts := 0
	p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		starts++
		replies, err := tree.Ask(aQuestion, aQuestion)
		assert.ErrorIs(t, err, ErrNoRoom)
		assert.Equal(t, "Because.", replies[1].Text)
		return second(tree.Expand(Fork{From: tree.Root.Times(1)}))
	}).run})
	p.can.Ask = func(context.Context, []Question, func(Cost) bool) ([]Reply, Cost, error) { return nil, Cost{}, errDown }
	require.ErrorIs(t, p.grow(t.Context()), errDown)
	p.can.Ask = answerWith(Reply{NoRoom: "too long"}, Reply{Text: "Because."})
	require.NoError(t, p.grow(t.Context()))
	assert.Equal(t, 1, starts)
}

func TestAQuestionThatCannotBeAskedFailsTheSearch(t *testing.T) {
	for want, change := range map[string]func(*Question){
		"no Messages":       func(q *Question) { q.Messages = nil },
		"MaxTokens -1":      func(q *Question) { q.MaxTokens = -1 },
		"empty text":        func(q *Question) { q.Stop = []string{""} },
		"Tools and RunTool": func(q *Question) { q.Tools = []rollout.ToolSchema{{Name: "look"}} },
		"remove Steps":      func(q *Question) { q.Steps = 2 },
		"Abilities.Ask":     func(*Question) {},
	} {
		t.Run(want, func(t *testing.T) {
			q := aQuestion
			change(&q)
			p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error { return second(tree.Ask(q)) }).run})
			require.ErrorContains(t, p.grow(t.Context()), want)
		})
	}
}

func TestTheTurnsForAScoreHideTheReward(t *testing.T) {
	p := newFuncPlay(t, Func{Run: body(func(tree *FuncTree) error {
		turns := expand(tree, Fork{From: tree.Root.Times(1)})[0].End().Sampled()
		assert.Equal(t, []float32{-3}, turns[0].Logprobs)
		assert.Nil(t, turns[0].Transition.Outcome)
		_, err := tree.Score(rollout.ScoreRequest{Turns: turns})
		assert.ErrorIs(t, err, rollout.ErrTooLongToScore)
		return nil
	}).run})
	p.can.Score = func(context.Context, []rollout.ScoreRequest, func(Cost) bool) ([]rollout.ScoreResult, Cost, error) {
		return []rollout.ScoreResult{{TooLong: "far"}}, Cost{}, nil
	}
	require.NoError(t, p.grow(t.Context()))
	assert.NotNil(t, p.Tree().Node(3).State.Last().Transition.Outcome, "the tree keeps it")
}
