package tally

import (
	"fmt"

	"focus/rollout"
)

// UnusedSummaries counts the summaries that were requested in the background, and that no rollout has used. Their
// tokens are in no other count of the job. The numbers depend on timing.
type UnusedSummaries struct {
	// Finished counts those with a reply. Tokens and PromptTokens are theirs.
	Finished     int   `json:"finished"`
	Tokens       int64 `json:"generated_tokens"`
	PromptTokens int64 `json:"prompt_tokens"`
	// Cancelled counts those without a reply. Only the server knows how many tokens it has sampled for them.
	Cancelled int `json:"cancelled"`
}

func (u *UnusedSummaries) add(o UnusedSummaries) {
	u.Finished += o.Finished
	u.Tokens += o.Tokens
	u.PromptTokens += o.PromptTokens
	u.Cancelled += o.Cancelled
}

// count counts one summary by its turns.
func (u *UnusedSummaries) count(turns []*rollout.Turn) {
	if len(turns) == 0 {
		u.Cancelled++
		return
	}
	u.Finished++
	for _, t := range turns {
		u.Tokens += int64(t.Context.Len() - t.PrefixLen)
		u.PromptTokens += int64(t.PrefixLen)
	}
}

// Describe returns the line of the summary of a run.
func (u UnusedSummaries) Describe() string {
	text := fmt.Sprintf("background summaries: %d finished, with %d more generated tokens and %d more prompt tokens", u.Finished, u.Tokens, u.PromptTokens)
	if u.Cancelled > 0 {
		text += fmt.Sprintf("; %d cancelled, whose tokens only the server knows", u.Cancelled)
	}
	return text
}

// UnusedSummaries counts those of one expansion, by the turns of each.
func (c *Counters) UnusedSummaries(summaries [][]*rollout.Turn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, turns := range summaries {
		c.t.UnusedSummaries.count(turns)
	}
}
