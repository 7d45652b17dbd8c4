package method

import (
	"context"
	"errors"
	"fmt"

	"focus/rollout"
)

// answerScoreRequests answers the calls of c.score among the requests of a step, and writes each result at its position
// in answers. It reports whether the step has such calls.
func (v *managerCall) answerScoreRequests(ctx context.Context, s step, answers []any) (found bool, err error) {
	requests := s.requestsWith(scoreOp, 0)
	if len(requests) == 0 {
		return false, nil
	}
	v.scoreRounds++
	var got []any
	switch {
	case v.input.Rehearsal && v.scoreRounds > rehearsedQuestions:
		err = errRehearsed
	case v.input.Rehearsal:
		got, err = v.makeUpScores(requests)
	case v.scoreRounds > maxRequests:
		err = v.badValueAt(requests[0].line, fmt.Errorf("one call has waited for scores more than %d times: give its loop an end", maxRequests))
	default:
		got, err = v.answerScores(ctx, managerScores{v}, requests)
	}
	for i, score := range got {
		answers[requests[i].number] = score
	}
	return true, err
}

// managerScores is the [scoreSource] of a context manager, which names a sampled reply by its position in the
// conversation.
type managerScores struct{ *managerCall }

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

// turnsOf returns the reply at a position of the conversation as one turn without a prompt. It cannot use the rollout's
// recorded turns: a manager can have rewritten the reply while it was unfinished, and a reply that calls a tool is not
// recorded yet.
func (m managerScores) turnsOf(at int) ([]*rollout.Turn, error) {
	ids := m.live()[at].Whole().Sampled
	if len(ids) == 0 {
		return nil, fmt.Errorf("c.messages[%d] was edited or given, so it has no tokens of its own: pass its text", at)
	}
	return []*rollout.Turn{{Context: rollout.NewTokens(ids...)}}, nil
}
