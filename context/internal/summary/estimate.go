package summary

import (
	"unicode/utf8"

	"focus/internal/text/pyjson"
	"focus/rollout"
)

// EstimateTokens estimates the tokens of a message, at 3.5 characters per token. It
// counts text, reasoning, tool calls and pictures.
func EstimateTokens(m rollout.Message) int { return EstimateWith(m, GuessPictureTokens) }

// GuessPictureTokens is for a policy that does not tell the ids of a picture. Qwen3-VL has one for each 32×32 pixels.
func GuessPictureTokens(p rollout.Picture) int { return max(1, p.Width/32*(p.Height/32)) }

// EstimateWith is [EstimateTokens] for a policy that tells the tokens of a picture.
func EstimateWith(m rollout.Message, pictureTokens func(rollout.Picture) int) int {
	chars := utf8.RuneCountInString(m.Content)
	if m.Role == rollout.RoleAssistant {
		chars += utf8.RuneCountInString(m.Reasoning)
		for _, c := range m.ToolCalls {
			chars += utf8.RuneCountInString(c.Name) + utf8.RuneCountInString(compactJSON(c.Arguments, pyjson.Unicode))
		}
	}
	tokens := (2*chars + 6) / 7
	for _, p := range m.Pictures {
		tokens += pictureTokens(p.Picture)
	}
	return tokens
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
