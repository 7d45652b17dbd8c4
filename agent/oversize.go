package agent

import (
	"context"
	"fmt"

	"focus/internal/content"
	"focus/rollout"
)

// shortenPrompt ends the errors about a first prompt that does not fit.
const shortenPrompt = "shorten the prompt, or leave such rows out with tasks.max_prompt_tokens or tasks.skip_bad_rows"

// oversized reports whether the first prompt of a task is far longer than the window. Megabytes of
// text would take seconds to tokenize for each rollout.
func (a *Agent) oversized(s *rollout.State) bool {
	if s.Len() > 0 || s.Given != nil || a.cfg.tag != rollout.TagTask {
		return false
	}
	return content.ExceedsTokens(s.Messages.AppendTo(nil), a.can.Window, func(messages []rollout.Message) int {
		short := *s
		short.Messages = rollout.List[rollout.Message]{}.Append(messages...)
		p, _ := a.cfg.Context.Prepare(short, a, a.ToolsOf(s.Task)) // the whole prompt reports the error
		return p.Tokens.Len()
	})
}

func (a *Agent) endOversized(ctx context.Context, s *rollout.State) error {
	detail := fmt.Sprintf("the prompt has far more tokens than the model's window of %d: %s", a.can.Window, shortenPrompt)
	return a.end(ctx, s, rollout.StopContextFull, &rollout.Failure{Class: rollout.FailureTask, Cause: "context_full", Detail: detail})
}
