package agent

import (
	"fmt"

	"focus/policy"
)

// errResponseFull says that a training sequence has reached MaxResponseTokens. It counts as a full window,
// because the same things help: after a compaction, by a context manager or by a program, a new sequence begins.
var errResponseFull = fmt.Errorf("the training sequence has reached agent.max_response_tokens: %w", policy.ErrContextFull)

// responseRoom returns how many ids a reply may add to its training sequence under MaxResponseTokens.
// The response of a sequence begins at its first sampled id, and includes the observations between its replies.
func (a *Agent) responseRoom(r *Request) int {
	if r.Before == nil {
		return a.cfg.MaxResponseTokens
	}
	// This walks back through the turns that [rollout.Regions] will join with the new one.
	prompt := r.Prompt.Tokens
	for t := range r.Before {
		if t.Tag != a.cfg.tag || !prompt.HasPrefix(t.Context) {
			break
		}
		prompt = t.Prefix()
	}
	used := r.Prompt.Tokens.Len() - prompt.Len()
	return a.cfg.MaxResponseTokens - used
}
