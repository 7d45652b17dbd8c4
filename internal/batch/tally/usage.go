package tally

// Usage counts the work that was done, for the summary and the metrics.
type Usage struct {
	// Turns counts all turns, including the turns of folds. TaskTurns counts the turns of finished rollouts without
	// folds.
	Turns        int64 `json:"turns"`
	TaskTurns    int   `json:"task_turns_finished"`
	Tokens       int64 `json:"generated_tokens"`
	PromptTokens int64 `json:"prompt_tokens"`
	ToolCalls    int64 `json:"tool_calls"`
	// ReplayedCalls counts the tool calls and moves that were repeated to rebuild an environment.
	ReplayedCalls int64 `json:"replayed_calls,omitempty"`
	// ScoredTokens is the part of PromptTokens that methods have sent for scores.
	ScoredTokens int64 `json:"scored_tokens,omitempty"`
	Retries      int64 `json:"retries"`
}

func (u *Usage) add(o *Usage) {
	u.Turns += o.Turns
	u.TaskTurns += o.TaskTurns
	u.Tokens += o.Tokens
	u.PromptTokens += o.PromptTokens
	u.ToolCalls += o.ToolCalls
	u.ReplayedCalls += o.ReplayedCalls
	u.ScoredTokens += o.ScoredTokens
	u.Retries += o.Retries
}
