package env

import (
	"context"

	"focus/rollout"
)

// Workspaces makes the workspaces of rollouts. All rollouts share it, so it is
// safe for concurrent use.
type Workspaces interface {
	// Open makes an empty workspace for a new rollout.
	Open(ctx context.Context, task rollout.Task) (rollout.Workspace, error)
}

// Store is a workspace that keeps contents by name, such as a [Memory] or a
// [Directory]. A mistake of the policy (an unknown name, a name outside the
// workspace, too much content) is a [Refusal]. Any other error means that the
// store broke. It is safe for concurrent use.
type Store interface {
	rollout.Workspace
	// Read returns a copy of the content.
	Read(name string) ([]byte, error)
	// Write sets the content of a name. It replaces older content.
	Write(name string, content []byte) error
	// List returns the sorted names.
	List() ([]string, error)
}

// The causes of a [Store]'s refusals.
const (
	causeNotFound = "not_found"
	causeBadName  = "bad_name"
	causeFull     = "workspace_full"
)

// NoWorkspaces gives every rollout a nil workspace.
func NoWorkspaces() Workspaces { return noWorkspaces{} }

type noWorkspaces struct{}

func (noWorkspaces) Open(context.Context, rollout.Task) (rollout.Workspace, error) { return nil, nil }
