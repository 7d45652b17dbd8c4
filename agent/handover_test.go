package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env/envtest"
	"focus/internal/resume/replay"
	"focus/internal/turn/branchdata"
	"focus/rollout"
)

func TestASessionIsKeptOnlyInAHandoverAndServesOnlyItsCheckpoint(t *testing.T) {
	e := &envtest.Replayed{}
	a := notes(t, e)
	a.cfg.BranchPoints = rollout.EveryDecision{}
	stepFrom := func(from *rollout.State, h *replay.Handover) *rollout.State {
		path, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t"}, From: from, Decisions: 1, Handover: h})
		require.NoError(t, err)
		return &path[0].State
	}
	other := stepFrom(nil, nil)
	allClosed(t, &e.Sessions)

	h := &replay.Handover{Opened: func(time.Duration) {}, Replayed: func(int) {}}
	own := stepFrom(nil, h)
	h.From.Store(h.End.Swap(nil))
	require.Equal(t, "n0 n2", observation(*stepFrom(other, h)))
	require.Equal(t, "n1 n3", observation(*stepFrom(own, h)))
	require.Equal(t, "n1 n4", observation(*stepFrom(own, h)))
	made, _ := e.Count()
	require.Equal(t, 4, made, "one of the five expansions has taken over")
	Release(h.End.Load().State)
	allClosed(t, &e.Sessions)

	require.False(t, a.branchReplays(new(branchdata.With(own, changedByTool(true)))), "a replay would fail")
}

func TestAnEndByAnErrorIsDoubtedAtOnce(t *testing.T) {
	h := &handover{unproven: true}
	require.True(t, h.mayHaveExpired(&rollout.Transition{Broke: true}))
	require.True(t, h.mayHaveExpired(&rollout.Transition{Done: true, Failure: &rollout.Failure{}}))
	require.False(t, h.mayHaveExpired(&rollout.Transition{Done: true}))

	a := &Agent{handover: h}
	scored := rollout.State{Settled: &rollout.Transition{Broke: true, Outcome: new(0.0)}}
	require.ErrorIs(t, a.checkStep(&rollout.State{}, &scored, nil), replay.ErrLost)
}

func TestOnlyWhatReachesTheCodeOfTheEnvironmentIsACall(t *testing.T) {
	for want, all := range [][]rollout.Transition{
		{{Action: rollout.Invalid{}}, {Action: rollout.TokenChunk{}}, {Action: rollout.Calls{Calls: make([]rollout.ToolCall, 1)}}},
		{{Action: rollout.Text{}}, {Action: rollout.TokenChunk{Final: true}}, {Action: rollout.Calls{}}},
		{{Action: rollout.Calls{Calls: make([]rollout.ToolCall, 3)}, ToolCalls: 2}},
	} {
		for _, tr := range all {
			require.Equal(t, want, callsOf(&tr), "%#v", tr.Action)
		}
	}
}
