package contexts

import (
	"context"
	"slices"

	"focus/rollout"
)

// Score returns the logprobs that the policy gives to the reply of each request, as agent.Agent.Score does. It adds no
// turn and costs no step. To refuse a policy that cannot score before a job starts, call agent.CheckScoring in the
// manager's CheckPolicy.
//
// A context tool calls it on [OperationCall.Compaction]. It reads only Agent and Rollout, so a hook such as Initialize
// can call it on a Compaction with these two fields.
func (c *Compaction) Score(ctx context.Context, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error) {
	requests = slices.Clone(requests)
	for i, r := range requests {
		if r.Tools == nil && len(r.Turns) == 0 {
			requests[i].Tools = c.Agent.Tools(c.Rollout)
		}
	}
	return c.Agent.Score(ctx, c.Rollout.Task, requests...)
}
