package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/env"
	"focus/internal/host/account"
	"focus/internal/resume/outside"
	"focus/internal/resume/replay"
	"focus/internal/text/lazyregexp"
	"focus/policy"
	"focus/rollout"
)

// handover passes an environment's session from one expansion to the next, which saves a replay. It is nil outside a
// job, where nobody would close a session that is kept.
type handover struct {
	*replay.Handover
	// used is when the session last answered, and cost is how long a replay would take to rebuild it; see
	// [replay.Kept].
	used time.Time
	cost time.Duration
	// unproven says that the session was taken over from an earlier expansion and has not answered since, so it may
	// have expired. idle is how long it waited for this expansion.
	unproven bool
	idle     time.Duration
}

// mayExpire is the idle time after which any error of a tool may come from an expired session.
const mayExpire = time.Second

// sessionGone matches how services say that they have forgotten a session. NeMo-Gym shows such a text to the model
// as an ordinary result. A wrong match costs only a replay.
var sessionGone = lazyregexp.New(`(?i)session.{0,60}(expired|timed out|not (found|initiali|seeded|exist))|(unknown|invalid|expired|no such|no active) session`)

// withHandover returns the agent for an expansion that takes over the session of the previous expansion, and leaves its
// own to the next. If the log answers in place of the environment, there is no session, so the agent does neither.
func (a *Agent) withHandover(h *replay.Handover) *Agent {
	if h == nil {
		return a
	}
	if a.log.Steps().AreLogged() {
		h.Opened(0)
		return a
	}
	out := *a
	out.handover = &handover{Handover: h, used: time.Now()}
	return &out
}

// takeOver gives a rollout the session that the previous expansion has left at its checkpoint, and reports whether
// there was one.
func (a *Agent) takeOver(s *rollout.State) bool {
	h := a.handover
	if h == nil {
		return false
	}
	kept := h.From.Load()
	// The kept session must belong to this state, and is taken only once. A user's agent loop may start from another
	// state than it was given, or start several times.
	if kept == nil || !kept.IsAt(s) || !h.From.CompareAndSwap(kept, nil) {
		return false
	}
	s.Env, s.Workspace = kept.State.Env, kept.State.Workspace
	h.used, h.cost = kept.Used, kept.Cost
	h.opened(0)
	h.unproven = true
	h.idle = time.Since(kept.Used)
	a.log.Steps().ContinueParent()
	return true
}

// leave returns the last checkpoint of an expansion. It keeps the environment's session for the next expansion if that
// saves a replay.
func (a *Agent) leave(ctx context.Context, s *rollout.State) rollout.State {
	defer account.Begin(ctx, account.Environment).End()
	h := a.handover
	if h == nil || s.Done() || !a.branchReplays(s) {
		return a.closeUnneeded(*s)
	}
	end := withoutResources(*s)
	if a.branching() == env.ByFork {
		forked, err := a.fork(ctx, *s, s.Branch)
		if err != nil {
			// After a failed fork no session is kept, and each branch tries its own fork.
			return a.closeUnneeded(*s)
		}
		end = forked
	}
	if earlier := h.End.Swap(&replay.Kept{State: *s, Used: h.used, Cost: h.cost}); earlier != nil {
		Release(earlier.State)
	}
	return end
}

// branchReplays reports whether a branch from a state would rebuild its session by a replay. The state's own session is
// then equal to the replayed one, and can be handed over in its place.
func (a *Agent) branchReplays(s *rollout.State) bool {
	if _, logsForItsBranch := s.Workspace.(outside.Workspace); logsForItsBranch {
		return false
	}
	if a.branching() == env.ByFork {
		return a.replaysAtFirstUse()
	}
	// A session that a context manager has changed is not handed over, because its replay fails. Otherwise the rollout
	// would go on or fail, depending on which sessions are evicted.
	return a.branching() == env.ByReplay && !sessionChanged(s)
}

// replaysAtFirstUse reports whether a fork of the environment copies only the history of actions, and replays it at its
// first action. Such a fork can have to wait while idle sessions take up the environment's capacity.
func (a *Agent) replaysAtFirstUse() bool {
	return a.envCan.ForkReplays != nil && a.envCan.ForkReplays()
}

// checkStep checks the result of a step in a session that was taken over. It returns [replay.ErrLost] if the session
// may have expired while it was idle. The result of such a step must become neither an observation nor a reward.
func (a *Agent) checkStep(s, next *rollout.State, err error) error {
	h := a.handover
	if h == nil {
		return err
	}
	if err != nil {
		if _, ofModel := errors.AsType[*policy.Error](err); h.unproven && !ofModel {
			return fmt.Errorf("%w: %w", replay.ErrLost, err)
		}
		return err
	}
	added, err := next.Edge(*s)
	for _, t := range added {
		if !a.reachedEnv(t) {
			continue
		}
		h.replayed(t.Transition.ReplayedCalls)
		if callsOf(t.Transition) == 0 {
			continue
		}
		if h.mayHaveExpired(t.Transition) {
			return lostSessionError(t.Transition)
		}
		h.opened(0)
		h.unproven = false
		h.used = time.Now()
		h.cost += t.Timing.Apply
	}
	if next.Settled != nil && h.mayHaveExpired(next.Settled) {
		return lostSessionError(next.Settled)
	}
	return err
}

// lostSessionError returns [replay.ErrLost], with the discarded answer of the environment in its text.
func lostSessionError(tr *rollout.Transition) error {
	answer := textOf(tr)
	if tr.Failure != nil {
		answer = tr.Failure.Error()
	}
	return fmt.Errorf("%w: it answered %.500q", replay.ErrLost, answer)
}

// mayHaveExpired reports whether an answer of the environment may come from a session that expired while it was idle.
func (h *handover) mayHaveExpired(tr *rollout.Transition) bool {
	switch {
	case !h.unproven:
		return false
	case tr.Broke, tr.Stop == rollout.StopTimeLimit, tr.Done && tr.Failure != nil:
		// A crash, a time limit or a fatal error decides the reward. It happens at most once in a rollout, so a replay
		// to confirm it is cheap.
		return true
	case tr.Failure != nil && h.idle >= mayExpire:
		// An error of a tool is suspect only after an idle time. Otherwise each wrong argument of the
		// model would cost a replay.
		return true
	}
	const longestError = 500
	text := textOf(tr)
	return len(text) <= longestError && sessionGone.MatchString(text)
}

// callsOf returns how often an action has called the environment's own code. A move in a game is one call.
func callsOf(tr *rollout.Transition) int {
	switch action := tr.Action.(type) {
	case rollout.Invalid:
		return 0
	case rollout.TokenChunk:
		if !action.Final && !tr.Done {
			return 0
		}
	case rollout.Calls:
		if len(action.Calls) > 0 {
			return tr.ToolCalls
		}
	}
	return 1
}

// opened tells the job that the expansion has got its session. reset is how long the environment's reset
// took, or 0 without one.
func (h *handover) opened(reset time.Duration) {
	if h != nil {
		h.Opened(reset)
	}
}

// rebuilt records that a replay has brought a new session to the start of the expansion, and how long that took.
func (h *handover) rebuilt() {
	if h != nil {
		h.cost = time.Since(h.used)
		h.used = time.Now()
	}
}

func (h *handover) replayed(calls int) {
	if h != nil && calls > 0 {
		h.Replayed(calls)
	}
}
