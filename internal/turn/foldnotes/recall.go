package foldnotes

import (
	"slices"

	"focus/rollout"
)

// RecallTool is the name of the tool that reads a text which a fold has stored beside its notes.
const RecallTool = "recall"

// CanRecall reports whether a model with these tools can read such a text.
func CanRecall(tools []rollout.ToolSchema) bool {
	return slices.ContainsFunc(tools, func(t rollout.ToolSchema) bool { return t.Name == RecallTool })
}
