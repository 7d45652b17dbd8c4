package replay

import (
	"errors"
	"sync/atomic"
	"time"

	"focus/rollout"
)

// ErrLost says that a session which was taken over has failed at its first use. It may have ended while it
// was idle, so only a replay can show what the action does.
var ErrLost = errors.New("the session that was kept for this rollout may have expired")

// Kept is the live session at the end of an expansion. It saves one continuation the replay.
type Kept struct {
	// State is the checkpoint with its session.
	State rollout.State
	// Used is when the environment last answered.
	Used time.Time
	// Cost is how long its reset and its steps have taken, which a replay would take again.
	Cost time.Duration
}

// IsAt reports whether the kept session is in the state of a checkpoint.
func (k *Kept) IsAt(s *rollout.State) bool {
	return k.State.Last() == s.Last() && k.State.Rewrites.Len() == s.Rewrites.Len()
}

// Handover passes sessions between the engine and the agent that plays one expansion. The engine closes whatever
// is left in it, so a player that knows nothing of it leaks no session.
type Handover struct {
	// From is the session that the expansion may take over, and End the one that it leaves.
	From, End atomic.Pointer[Kept]
	// Opened is called when the expansion has a session. reset is 0 unless the environment was reset for it.
	Opened func(reset time.Duration)
	// Replayed is called with the number of calls that the environment has got again.
	Replayed func(calls int)
}
