package summary

import (
	"unicode/utf8"

	"focus/internal/pyjson"
	"focus/rollout"
)

// EstimateTokens estimates the tokens of a message, at 3.5 characters per token. It
// counts text, reasoning and tool calls.
func EstimateTokens(m rollout.Message) int {
	chars := utf8.RuneCountInString(m.Content)
	if m.Role == rollout.RoleAssistant {
		chars += utf8.RuneCountInString(m.Reasoning)
		for _, c := range m.ToolCalls {
			chars += utf8.RuneCountInString(c.Name) + utf8.RuneCountInString(compactJSON(c.Arguments, pyjson.Unicode))
		}
	}
	return (2*chars + 6) / 7
}

// EstimateContext estimates the tokens of the next prompt. The last turn of this context
// version has an exact count, so only the messages after it are estimated. Without such a
// turn all messages are estimated.
func EstimateContext(rs rollout.State) int {
	tokens, from := 0, 0
	if prev := rs.Live(); prev != nil && prev.Context.Len() > 0 {
		tokens, from = prev.Context.Len(), min(prev.Covers, rs.Messages.Len())
	}
	for _, m := range rs.Messages.From(from) {
		tokens += EstimateTokens(m)
	}
	return tokens
}
