package gateway

import (
	"context"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/fault/blame"
)

// sampler asks the policy for replies and for their logprobs. It has no state, so generations use it without a lock.
type sampler struct {
	model     *Model
	expansion *agent.Expansion
}

// reply returns the reply for the turn of a generation: a new one, or the parent's if a branch replays the turn. If
// the request asks for logprobs, reply also returns the tokens that the API lists.
func (s *sampler) reply(ctx context.Context, g generation) (taken *agent.Taken, tokens []wire.Token, err error) {
	t := g.turn
	taken = t.parentReply
	if taken == nil {
		g.request.Spent = g.spentBefore()
		// An outage is waited for here. If the program saw it, it might give up and be scored for that.
		err = blame.Await(ctx, func() (err error) {
			taken, err = g.player.Take(ctx, s.expansion, g.request)
			return err
		})
		if err != nil {
			return nil, nil, err
		}
		s.model.limitCalls(t, taken)
	}
	tokens, err = s.listTokens(ctx, t, taken)
	return taken, tokens, err
}
