package replies

import (
	"cmp"
	"context"
	"errors"
	"time"

	"focus/policy"
	"focus/rollout"
)

// Source answers requests to a policy from the log, and asks the policy for the others.
type Source struct {
	log    *Log
	policy policy.Policy
}

// Source returns the replies of p. The [policy.Origin] of a request must name its task.
func (l *Log) Source(p policy.Policy) *Source { return &Source{l, p} }

// Generate is [policy.Policy.Generate]. Replies and [policy.ErrContextFull] are logged, other
// errors are not.
func (s *Source) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	origin := policy.OriginOf(ctx)
	n := name{taskHash(cmp.Or(origin.Key, origin.Session)), replyKey(p.Tokens, sp)}
	if k, payload, ok := s.log.get(n, kindReply, kindFull); ok {
		if c, err, ok := decodeAnswer(k, payload); ok {
			s.log.replayed.Add(1)
			return c, err
		}
	}
	s.log.asked.Add(1)
	sent := s.log.send(n)
	began := time.Now()
	c, err := s.policy.Generate(ctx, p, sp)
	sent.ended.Store(err == nil || !errors.Is(ctx.Err(), context.Canceled))
	c.Started, c.Latency = began.Round(0), time.Since(began)
	switch {
	case err == nil:
		s.log.add(kindReply, n, appendReply(nil, c))
	case errors.Is(err, policy.ErrContextFull):
		if e, ok := errors.AsType[*policy.Error](err); ok {
			s.log.add(kindFull, n, encodeFull(e))
		}
	}
	return c, err
}

// Score is [policy.Abilities.Score] with the log.
func (s *Source) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	origin := policy.OriginOf(ctx)
	n := name{taskHash(cmp.Or(origin.Key, origin.Session)), scoresKey(origin.Request, prefix, ids)}
	if _, payload, ok := s.log.get(n, kindScores); ok {
		r := reader{b: payload}
		if out := r.floats(len(payload) / 4); r.ended() {
			return out, nil
		}
	}
	out, err := s.policy.Abilities().Score(ctx, prefix, ids)
	if err == nil {
		s.log.add(kindScores, n, appendFloats(nil, out))
	}
	return out, err
}
