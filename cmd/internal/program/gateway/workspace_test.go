package gateway

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
)

// loggingWorkspace lists the calls that it gets. Its check fails with checkErr.
type loggingWorkspace struct {
	calls    []string
	checkErr error
}

func (w *loggingWorkspace) Begin(context.Context) error {
	w.calls = append(w.calls, "begin")
	return nil
}

func (w *loggingWorkspace) Note(_ context.Context, reply string) (bool, error) {
	w.calls = append(w.calls, "note "+reply)
	return true, nil
}

func (w *loggingWorkspace) Check(context.Context) error {
	w.calls = append(w.calls, "check")
	return w.checkErr
}

func TestWorkspaceRecorderRecordsOnlyPossibleBranchPoints(t *testing.T) {
	workspace := &loggingWorkspace{}
	w := newWorkspaceRecorder(t.Context(), workspace, true)
	for _, g := range []generation{
		{turn: &turn{id: "parallel"}},
		{turn: &turn{id: "replayed", parentReply: &agent.Taken{}}, mayBeBranchPoint: true},
		{turn: &turn{id: "subagent", req: wire.Request{Agent: "a"}}, mayBeBranchPoint: true},
		{turn: &turn{id: "fold", req: wire.Request{Compaction: true}}, mayBeBranchPoint: true},
		{turn: &turn{id: "main"}, mayBeBranchPoint: true},
	} {
		require.NoError(t, w.beforeReply(g))
		require.Equal(t, g.turn.id == "main", g.turn.workspaceRecorded, g.turn.id)
	}
	require.Equal(t, []string{"begin", "note main"}, workspace.calls)
}

func TestWorkspaceRecorderChecksTheWorkspaceOfABranch(t *testing.T) {
	for _, checkErr := range []error{nil, &Mismatch{"files", "a file differs"}} {
		workspace := &loggingWorkspace{checkErr: checkErr}
		w := newWorkspaceRecorder(t.Context(), workspace, false)
		require.ErrorIs(t, w.beforeReply(generation{turn: &turn{startsBranch: true}}), checkErr)
		require.Equal(t, checkErr == nil, w.matchedParent.Load())
		require.NoError(t, w.beforeReply(generation{turn: &turn{}, mayBeBranchPoint: true}))
		require.Equal(t, []string{"begin", "check"}, workspace.calls)
	}
}
