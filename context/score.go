package contexts

import (
	"context"
	"fmt"
	"slices"

	"focus/rollout"
)

// scorer is an agent that can compute the logprobs of given replies. The method is missing from [Agent], because a
// released interface cannot grow.
type scorer interface {
	Score(ctx context.Context, task rollout.Task, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error)
}

// Score returns the logprobs that the policy gives to the reply of each request, as agent.Agent.Score does. It adds no
// turn and costs no step. To refuse a policy that cannot score before a job starts, call agent.CheckScoring in the
// manager's CheckPolicy.
//
// A context tool calls it on [OperationCall.Compaction]. It reads only Agent and Rollout, so a hook such as Initialize
// can call it on a Compaction with these two fields.
func (c *Compaction) Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	a := c.Agent
	if listed, ok := a.(inList); ok {
		a = listed.Agent
	}
	s, ok := a.(scorer)
	if !ok {
		return nil, fmt.Errorf("score: the agent %T has no method Score: use one of agent.New", a)
	}
	requests = slices.Clone(requests)
	for i, r := range requests {
		if r.Tools == nil && len(r.Turns) == 0 {
			requests[i].Tools = c.Agent.Tools(c.Rollout)
		}
	}
	return s.Score(ctx, c.Rollout.Task, requests...)
}
