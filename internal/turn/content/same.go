package content

import (
	"bytes"
	"slices"
	"strings"

	"focus/rollout"
)

// Same reports whether two messages are equal in all that a chat template can show.
func Same(a, b rollout.Message) bool {
	return a.Role == b.Role && a.SameContent(b) && a.Reasoning == b.Reasoning &&
		a.ToolCallID == b.ToolCallID && a.Name == b.Name && slices.EqualFunc(a.ToolCalls, b.ToolCalls, SameCall)
}

// SameCall reports whether two calls are equal, byte for byte.
func SameCall(a, b rollout.ToolCall) bool {
	return a.ID == b.ID && a.Name == b.Name && bytes.Equal(a.Arguments, b.Arguments)
}

// SameTool reports whether two descriptions of a tool are equal, byte for byte.
func SameTool(a, b rollout.ToolSchema) bool {
	return a.Name == b.Name && a.Description == b.Description && bytes.Equal(a.Parameters, b.Parameters)
}

// SameTools reports whether two lists show the model the same tools.
func SameTools(a, b []rollout.ToolSchema) bool { return slices.EqualFunc(a, b, SameTool) }

// ToolNames lists the names of tools for a person or a model.
func ToolNames(tools []rollout.ToolSchema) string {
	names := make([]string, len(tools))
	for i, t := range tools {
		names[i] = t.Name
	}
	return strings.Join(names, ", ")
}
