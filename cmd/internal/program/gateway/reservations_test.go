package gateway

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/host/kvslot"
	"focus/rollout"
)

func TestReservationsKeepOnlyConversationsThatMayGoOn(t *testing.T) {
	var r reservations
	var held atomic.Int32
	// begin starts a conversation for which the policy holds a place in its cache.
	begin := func(first *turn) *conversation {
		c := r.conversationFor(t.Context(), first)
		held.Add(1)
		kvslot.Keep(c.ctx, reservation{&held})
		return c
	}
	caller := &turn{Taken: &agent.Taken{}, reply: wire.Reply{Calls: []rollout.ToolCall{{Name: "task"}}}}
	main := begin(caller)
	begin(&turn{})
	begin(&turn{Taken: &agent.Taken{}})
	require.EqualValues(t, 3, held.Load())

	next := &turn{predecessor: caller, anchor: caller}
	require.Same(t, main, r.conversationFor(t.Context(), next))
	require.EqualValues(t, 2, held.Load(), "the conversation with a final answer has ended, and the running one has not")
	r.releaseEndingWith(next)
	require.EqualValues(t, 1, held.Load())
	r.releaseAll()
	require.Zero(t, held.Load())
}
