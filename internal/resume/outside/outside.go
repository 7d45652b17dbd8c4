// Package outside tells the agent and the engine about workspaces whose files lie outside the process, as the files of
// a sandbox do. For other workspaces, and for nil, its functions do nothing.
package outside

import (
	"context"
	"math"
	"time"

	"focus/internal/resume/replies"
	"focus/rollout"
)

// OwnTime is the time limit of a tool that keeps its limit itself, and returns when its context ends.
const OwnTime time.Duration = math.MaxInt64 - 1

// Workspace has saved files, and perhaps a sandbox that runs. Close keeps the saved files until the task is
// finished, because a retry or a resumed run goes on from them.
type Workspace interface {
	// Open prepares the workspace of a reset or of a fork for a branch, before the model is asked. From then on it
	// keeps its answers in log, which is nil outside a run. Without Open it keeps them where its parent did, if anywhere.
	Open(ctx context.Context, log *replies.Answers) error
	// Forkable reports whether a fork would go on exactly as the workspace itself.
	Forkable() bool
	// Rest says that the workspace is only forked from now on, so it needs no sandbox.
	Rest()
	// Discard says that nothing will go on from the workspace, in this process or a later one.
	Discard()
}

// Open calls [Workspace.Open].
func Open(ctx context.Context, w rollout.Workspace, log *replies.Answers) error {
	if o, ok := w.(Workspace); ok {
		return o.Open(ctx, log)
	}
	return nil
}

// Forkable reports whether the workspace allows a branch point here.
func Forkable(w rollout.Workspace) bool {
	o, ok := w.(Workspace)
	return !ok || o.Forkable()
}

// Rest calls [Workspace.Rest].
func Rest(w rollout.Workspace) {
	if o, ok := w.(Workspace); ok {
		o.Rest()
	}
}

// Discard calls [Workspace.Discard].
func Discard(w rollout.Workspace) {
	if o, ok := w.(Workspace); ok {
		o.Discard()
	}
}
