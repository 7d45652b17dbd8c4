package wiring

import (
	"context"
	"slices"

	"focus/env"
	"focus/internal/batch/engine"
	"focus/rollout"
)

// UnshownTool returns the index of the first tool that a task declares and the model does not get, or -1.
func UnshownTool(can env.Abilities, t rollout.Task) int {
	if can.RowTools {
		return -1
	}
	// Many datasets describe the tools that their environment has itself.
	return slices.IndexFunc(t.Tools, func(tool rollout.ToolSchema) bool {
		return !slices.ContainsFunc(can.Tools, func(own rollout.ToolSchema) bool { return own.Name == tool.Name })
	})
}

// ReadsColumn reports whether the environment or a reward says that it reads a column of the tasks.
func ReadsColumn(ctx context.Context, can env.Abilities, rewards []engine.Reward, column string) (bool, error) {
	readers := []func(context.Context, string) (bool, error){can.ReadsColumn}
	for _, r := range rewards {
		readers = append(readers, r.ReadsColumn)
	}
	for _, reads := range readers {
		if reads == nil {
			continue
		}
		if read, err := reads(ctx, column); read || err != nil {
			return read, err
		}
	}
	return false, nil
}
