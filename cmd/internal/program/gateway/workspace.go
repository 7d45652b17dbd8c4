package gateway

import (
	"context"
	"sync"
	"sync/atomic"
)

// Workspace is where the program of a rollout that branches runs. The program waits for a reply during each call.
type Workspace interface {
	// Begin is called once, before the first reply.
	Begin(ctx context.Context) error
	// Note records the workspace before a reply, and reports whether a branch can start there.
	Note(ctx context.Context, reply string) (bool, error)
	// Check returns a [*Mismatch] unless the workspace is as the parent's was at the branch point.
	Check(ctx context.Context) error
}

// workspaceRecorder records the [Workspace] before each reply at which a branch may start. In a branch, it checks that
// the workspace at the branch point equals the parent's. It is safe for concurrent use.
type workspaceRecorder struct {
	ctx       context.Context
	workspace Workspace
	// begin calls [Workspace.Begin] once, and returns the result of that call each time.
	begin func() error
	// wantsBranchPoints says that the search may branch from this rollout.
	wantsBranchPoints bool
	// matchedParent says that a branch has come to its branch point with the workspace of the parent.
	matchedParent atomic.Bool
}

func newWorkspaceRecorder(ctx context.Context, workspace Workspace, wantsBranchPoints bool) *workspaceRecorder {
	return &workspaceRecorder{
		ctx:               ctx,
		workspace:         workspace,
		begin:             sync.OnceValue(func() error { return workspace.Begin(ctx) }),
		wantsBranchPoints: wantsBranchPoints,
	}
}

// beforeReply records or checks the workspace before the reply of a generation. An error must end the session.
func (w *workspaceRecorder) beforeReply(g generation) error {
	if err := w.begin(); err != nil {
		return err
	}
	t := g.turn
	if t.isReplayed() {
		return nil
	}
	// With other files, the branch would solve another task than the parent with which it is compared.
	if t.startsBranch {
		if err := w.workspace.Check(w.ctx); err != nil {
			return err
		}
		w.matchedParent.Store(true)
		return nil
	}
	// Recording takes time. It is left out where the request already shows that it can be no branch point.
	if !w.wantsBranchPoints || !g.mayBeBranchPoint || t.isSubagent() || t.req.Compaction {
		return nil
	}
	var err error
	t.workspaceRecorded, err = w.workspace.Note(w.ctx, t.id)
	return err
}
