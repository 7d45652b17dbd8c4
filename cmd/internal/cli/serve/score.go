package serve

import (
	"context"
	"fmt"
	"math"

	"focus/rollout"
)

// maxScoredAlternatives is the default of vLLM's --max-logprobs.
const maxScoredAlternatives = 20

// mostAlternatives returns the largest logprobs that o may have.
func (s *Server) mostAlternatives(o *order) int {
	switch {
	case !o.echo:
		return s.config.MaxAlternatives
	case o.sampling.MaxTokens == 0 && s.config.ScoreTop != nil:
		return min(maxScoredAlternatives, s.config.Vocab)
	}
	return 0
}

// score returns the ids of a prompt with their logprobs, and with the alternatives that o asks for.
func (s *Server) score(ctx context.Context, o *order, prompt []rollout.TokenID) ([]Token, error) {
	if o.echo && o.logprobs > 0 && len(prompt) > 1 {
		return s.scoreTop(ctx, prompt, o.logprobs)
	}
	scores, err := s.config.Score(ctx, rollout.Tokens{}, prompt)
	if err != nil {
		return nil, err
	}
	if len(scores) != len(prompt) {
		return nil, fmt.Errorf("%d logprobs for %d ids", len(scores), len(prompt))
	}
	tokens := make([]Token, len(prompt))
	for i, id := range prompt {
		tokens[i] = Token{ID: id, Logprob: scores[i]}
	}
	return tokens, nil
}

func (s *Server) scoreTop(ctx context.Context, prompt []rollout.TokenID, k int) ([]Token, error) {
	scores, err := s.config.ScoreTop(ctx, rollout.NewTokens(prompt[0]), prompt[1:], k)
	if err != nil {
		return nil, err
	}
	tokens := []Token{{ID: prompt[0], Logprob: float32(math.NaN())}}
	for i, id := range prompt[1:] {
		t := Token{ID: id, Logprob: scores.Logprobs[i]}
		for j := i * k; j < (i+1)*k; j++ {
			t.Top = append(t.Top, Alternative{ID: scores.TopIDs[j], Logprob: scores.TopLogprobs[j]})
		}
		tokens = append(tokens, t)
	}
	return tokens, nil
}
