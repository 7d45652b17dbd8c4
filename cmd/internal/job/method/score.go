package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"focus/agent"
	"focus/internal/batch/engine"
	"focus/internal/turn/logprobs"
	"focus/rollout"
)

// scoreOp is the value of the field `op` that marks a request from Python as a [scoreCall].
const scoreOp = "score"

// scoreCall is a call of `score` in the user's code, which asks for the policy's logprobs of a reply.
type scoreCall struct {
	// Messages is the prompt. If it is nil, a sampled reply is scored after the prompt from which it was sampled.
	Messages []item
	Tools    bool
	// Begin and Text are the reply to score, unless Sampled gives the position of a reply that the policy has sampled.
	Begin, Text string
	Sampled     []int
	Top         int
	// MadeUp is the number of tokens that a made-up sampled reply has in the check at the start.
	MadeUp int `json:"made_up"`
}

// scoreSource answers the calls of `score` for one kind of user's function, such as a context manager or a search.
type scoreSource interface {
	// contentOf returns the prompt and the sampled turns that a call of `score` refers to.
	contentOf(c scoreCall) ([]rollout.Message, []*rollout.Turn, error)
	Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error)
}

// answerScores returns the answers to some calls of `score`. It sends them to the policy together.
func (f *function) answerScores(ctx context.Context, from scoreSource, requests []request) ([]any, error) {
	batch := make([]rollout.ScoreRequest, len(requests))
	for i, n := range requests {
		c, err := f.readScoreCall(n)
		if err != nil {
			return nil, err
		}
		messages, turns, err := from.contentOf(c)
		if err != nil {
			return nil, f.badValueAt(n.scoreLine(), err)
		}
		batch[i] = rollout.ScoreRequest{Messages: messages, NoTools: !c.Tools, Begin: c.Begin, Text: c.Text, Turns: turns, Top: c.Top}
	}
	got, err := from.Score(ctx, batch...)
	// A text that is too long to score is no error here: Python raises an exception where the user's code awaits that
	// score.
	if err != nil && !errors.Is(err, rollout.ErrTooLongToScore) {
		return nil, f.withScoreLine(err, requests)
	}
	answers := make([]any, len(got))
	for i, score := range got {
		answers[i] = score
	}
	return answers, nil
}

func (n request) scoreLine() string { return n.line + ": score" }

// readScoreCall decodes a call of `score`. It also returns an error if the policy cannot answer the call, so that the
// check at the start finds that.
func (f *function) readScoreCall(n request) (c scoreCall, _ error) {
	if err := json.Unmarshal(n.what, &c); err != nil {
		return c, f.badValueAt(n.scoreLine(), err)
	}
	if err := f.job.checkScoring(c.Top); err != nil {
		return c, fmt.Errorf("%s: %w", n.scoreLine(), err)
	}
	return c, nil
}

// checkScoring returns an error if the policy cannot score tokens with so many top alternatives. It checks less if the
// job reuses another run, whose log may have all scores.
func (j *Job) checkScoring(top int) error {
	if can := j.Policy.Abilities(); j.Reuses && can.ExactTokens && can.Encode != nil {
		return nil
	}
	return agent.CheckScoring(j.Policy, top)
}

// withScoreLine rewrites the error of a failed score, so that it names the line of the user's code and not the index of
// the request.
func (f *function) withScoreLine(err error, requests []request) error {
	failed, ok := errors.AsType[*logprobs.RequestError](err)
	if !ok {
		return err
	}
	line := requests[failed.Index].scoreLine()
	if _, invalid := errors.AsType[logprobs.InvalidError](err); invalid {
		return f.badValueAt(line, failed.Err)
	}
	return fmt.Errorf("%s: %w", line, failed.Err)
}

// makeUpScores answers calls of `score` with made-up logprobs, in the check at the start.
func (f *function) makeUpScores(requests []request) ([]any, error) {
	answers := make([]any, len(requests))
	for i, n := range requests {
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
	// admit returns an error if the budget has no room to score so many tokens. See [agent.Scorer].
	admit func(tokens int) error
	// sampledAt returns the turns that [scoreCall].Sampled names, and a rollout that has them.
	sampledAt func(place []int) (*rollout.State, []*rollout.Turn)
	known     *knownMessages
}

func (s *scores) answer(ctx context.Context, requests []request) ([]any, error) {
	if s.isRehearsal {
		return s.makeUpScores(requests)
	}
	return s.answerScores(ctx, s, requests)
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
