package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"focus/agent"
	"focus/cmd/internal/run/engine"
	"focus/internal/logprobs"
	"focus/rollout"
)

// scoreOp is the `op` of a [scoreCall].
const scoreOp = "score"

// scoreCall is a call of score.
type scoreCall struct {
	// Messages is nil for the prompt that a sampled reply has had.
	Messages []item
	Tools    bool
	// Begin and Text are the reply, unless Sampled says where it is.
	Begin, Text string
	Sampled     []int
	Top         int
	// MadeUp is the number of tokens of a sampled reply in a rehearsal.
	MadeUp int `json:"made_up"`
}

// scoreSource is where the calls of score in some function are answered.
type scoreSource interface {
	// contentOf returns the messages and the sampled turns that a call names.
	contentOf(c scoreCall) ([]rollout.Message, []*rollout.Turn, error)
	Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error)
}

// answerScores returns the answers to some calls of score, which are sent together.
func (f *function) answerScores(ctx context.Context, from scoreSource, needs []need) ([]any, error) {
	requests := make([]rollout.ScoreRequest, len(needs))
	for i, n := range needs {
		c, err := f.readScoreCall(n)
		if err != nil {
			return nil, err
		}
		messages, turns, err := from.contentOf(c)
		if err != nil {
			return nil, f.badValueAt(n.scoreLine(), err)
		}
		requests[i] = rollout.ScoreRequest{Messages: messages, NoTools: !c.Tools, Begin: c.Begin, Text: c.Text, Turns: turns, Top: c.Top}
	}
	got, err := from.Score(ctx, requests...)
	// Python raises its own error where it awaits a score that is too long.
	if err != nil && !errors.Is(err, rollout.ErrTooLongToScore) {
		return nil, f.withScoreLine(err, needs)
	}
	answers := make([]any, len(got))
	for i, score := range got {
		answers[i] = score
	}
	return answers, nil
}

func (n need) scoreLine() string { return n.line + ": score" }

// readScoreCall also refuses a policy that cannot answer the call, so that a rehearsal finds that.
func (f *function) readScoreCall(n need) (c scoreCall, _ error) {
	if err := json.Unmarshal(n.what, &c); err != nil {
		return c, f.badValueAt(n.scoreLine(), err)
	}
	if err := f.job.checkScoring(c.Top); err != nil {
		return c, fmt.Errorf("%s: %w", n.scoreLine(), err)
	}
	return c, nil
}

// checkScoring is [agent.CheckScoring], unless the run may find all scores in the log of one that it reuses.
func (j *Job) checkScoring(top int) error {
	if can := j.Policy.Abilities(); j.Reuses && can.ExactTokens && can.Encode != nil {
		return nil
	}
	return agent.CheckScoring(j.Policy, top)
}

// withScoreLine puts the user's line in the place of the number of a request.
func (f *function) withScoreLine(err error, needs []need) error {
	failed, ok := errors.AsType[*logprobs.RequestError](err)
	if !ok {
		return err
	}
	line := needs[failed.Index].scoreLine()
	if _, invalid := errors.AsType[logprobs.InvalidError](err); invalid {
		return f.badValueAt(line, failed.Err)
	}
	return fmt.Errorf("%s: %w", line, failed.Err)
}

// makeUpScores is [function.answerScores] in a rehearsal.
func (f *function) makeUpScores(needs []need) ([]any, error) {
	answers := make([]any, len(needs))
	for i, n := range needs {
		c, err := f.readScoreCall(n)
		if err != nil {
			return nil, err
		}
		answers[i] = madeUpScore(c.MadeUp+len(f.job.Policy.Abilities().Encode(c.Text)), c.Top)
	}
	return answers, nil
}

func madeUpScore(tokens, top int) rollout.ScoreResult {
	s := rollout.ScoreResult{IDs: make([]rollout.TokenID, tokens), Logprobs: slices.Repeat([]float32{-1}, tokens)}
	for i := range tokens * top {
		s.TopIDs = append(s.TopIDs, rollout.TokenID(i%top))
		s.TopLogprobs = append(s.TopLogprobs, float32(-1-i%top))
	}
	return s
}

// scores answers the calls of score in one call of a search, a value model or an estimator.
type scores struct {
	*function
	with        engine.Access
	isRehearsal bool
	// admit is that of [agent.Scorer].
	admit func(tokens int) error
	// sampledAt returns the turns that [scoreCall].Sampled names, and a rollout that has them.
	sampledAt func(place []int) (*rollout.State, []*rollout.Turn)
	known     *knownMessages
}

func (s *scores) answer(ctx context.Context, needs []need) ([]any, error) {
	if s.isRehearsal {
		return s.makeUpScores(needs)
	}
	return s.answerScores(ctx, s, needs)
}

func (s *scores) contentOf(c scoreCall) (messages []rollout.Message, turns []*rollout.Turn, err error) {
	var own *rollout.State
	if c.Sampled != nil {
		own, turns = s.sampledAt(c.Sampled)
	}
	if c.Messages != nil {
		messages, err = s.known.resolve(c.Messages, own)
	}
	return messages, turns, err
}

// Score implements [scoreSource].
func (s *scores) Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	scorer := s.with.Scorer()
	scorer.Admit = s.admit
	return scorer.Score(ctx, requests...)
}
