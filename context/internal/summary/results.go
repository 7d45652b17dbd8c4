package summary

import "focus/rollout"

// MissingResult replaces the result of a call when the conversation does not have it.
const MissingResult = "(no result: the record stops before this call was answered)"

// OrderToolResults puts the results of each assistant message right after it, in call
// order. It looks for them up to the next assistant message. A missing result is replaced
// by [MissingResult], and a result without its call is left out.
func OrderToolResults(messages []rollout.Message) []rollout.Message {
	var out []rollout.Message
	for i, m := range messages {
		if m.Role == rollout.RoleTool {
			continue
		}
		out = append(out, m)
		if m.Role != rollout.RoleAssistant {
			continue
		}
		for _, c := range m.ToolCalls {
			out = append(out, resultOf(c, messages[i+1:]))
		}
	}
	return out
}

func resultOf(c rollout.ToolCall, after []rollout.Message) rollout.Message {
	for _, m := range after {
		if m.Role == rollout.RoleAssistant {
			break
		}
		if m.Role == rollout.RoleTool && m.ToolCallID == c.ID {
			return m
		}
	}
	return rollout.ToolResult(c, MissingResult)
}
