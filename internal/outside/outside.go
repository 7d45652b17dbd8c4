// Package outside tells the agent and the engine about workspaces whose files lie outside the process, as
// those of a sandbox do. For other workspaces, and for nil, its functions do nothing.
package outside

import (
	"math"
	"time"

	"focus/rollout"
)

// OwnTime is the time limit of a tool that keeps its limit itself, and returns when its context ends.
const OwnTime time.Duration = math.MaxInt64 - 1

// Workspace has saved files, and perhaps a sandbox that runs. Close keeps the saved files until the task is
// finished, because a retry or a resumed run goes on from them.
type Workspace interface {
	// Forkable reports whether a fork would go on exactly as the workspace itself.
	Forkable() bool
	// Rest says that the workspace is only forked from now on, so it needs no sandbox.
	Rest()
	// Discard says that nothing will go on from the workspace, in this process or a later one.
	Discard()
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
