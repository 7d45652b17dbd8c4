package method

import (
	"context"
	"errors"
	"fmt"

	"focus/rollout"
)

// meetScores puts the answers to the calls of c.score at their places among those of a step. It reports whether there
// are any.
func (v *visit) meetScores(ctx context.Context, s step, answers []any) (found bool, err error) {
	needs := s.needsWith(scoreOp, 0)
	if len(needs) == 0 {
		return false, nil
	}
	v.scoreRounds++
	var got []any
	switch {
	case v.input.Rehearsal && v.scoreRounds > rehearsedQuestions:
		err = errRehearsed
	case v.input.Rehearsal:
		got, err = v.makeUpScores(needs)
	case v.scoreRounds > maxNeeds:
		err = v.badValueAt(needs[0].line, fmt.Errorf("one call has waited for scores more than %d times: give its loop an end", maxNeeds))
	default:
		got, err = v.answerScores(ctx, managerScores{v}, needs)
	}
	for i, score := range got {
		answers[needs[i].number] = score
	}
	return true, err
}

// managerScores is the [scoreSource] of a manager. A sampled reply is named by its position in the conversation.
type managerScores struct{ *visit }

// Score implements [scoreSource].
func (m managerScores) Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	return m.c.Score(ctx, requests...)
}

func (m managerScores) contentOf(c scoreCall) (_ []rollout.Message, turns []*rollout.Turn, _ error) {
	prompt, err := m.resolve(c.Messages)
	if err != nil {
		return nil, nil, err
	}
	if prompt.openIDs != nil {
		return nil, nil, errors.New("a message has `ids`, which only the result of compact can have: pass c.open_text as `begin` or as the reply")
	}
	if c.Sampled != nil {
		turns, err = m.turnsOf(c.Sampled[0])
	}
	return prompt.messages, turns, err
}

// turnsOf returns a reply of the conversation as one turn without a prompt. The turns of the log would not do: a manager
// can have rewritten the reply while it was open, and the reply that calls a tool is not among them yet.
func (m managerScores) turnsOf(at int) ([]*rollout.Turn, error) {
	ids := m.live()[at].Whole().Sampled
	if len(ids) == 0 {
		return nil, fmt.Errorf("c.messages[%d] was edited or given, so it has no tokens of its own: pass its text", at)
	}
	return []*rollout.Turn{{Context: rollout.NewTokens(ids...)}}, nil
}
