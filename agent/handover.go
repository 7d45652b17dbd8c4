package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/env"
	"focus/internal/account"
	"focus/internal/lazyregexp"
	"focus/internal/outside"
	"focus/internal/replay"
	"focus/policy"
	"focus/rollout"
)

// handover follows the session of one expansion of a job, from the expansion before it to the next. It is nil
// outside a job, where nobody would close a session that is kept.
type handover struct {
	*replay.Handover
	// used and cost are those of [replay.Kept].
	used time.Time
	cost time.Duration
	// unproven says that the session was taken over and has not answered since. idle is how long it had waited.
	unproven bool
	idle     time.Duration
}

// mayExpire is the idle time after which any error of a tool may come from an expired session.
const mayExpire = time.Second

// sessionGone matches how services say that they have forgotten a session. NeMo-Gym shows such a text to the model
// as an ordinary result. A wrong match costs only a replay.
var sessionGone = lazyregexp.New(`(?i)session.{0,60}(expired|timed out|not (found|initiali|seeded|exist))|(unknown|invalid|expired|no such|no active) session`)

// withHandover returns the agent for an expansion that takes over a session and leaves one. Answers from the log come
// without a session, so such an expansion does neither.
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

// takeOver gives s the session that was kept for its checkpoint, and reports whether there is one.
func (a *Agent) takeOver(s *rollout.State) bool {
	h := a.handover
	if h == nil {
		return false
	}
	kept := h.From.Load()
	// A user's player may play from another state than it was given, or several times.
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

// leave returns the last checkpoint of an expansion. It keeps the session if that saves a replay.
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
			return a.closeUnneeded(*s) // each branch tries its own fork
		}
		end = forked
	}
	if earlier := h.End.Swap(&replay.Kept{State: *s, Used: h.used, Cost: h.cost}); earlier != nil {
		Release(earlier.State)
	}
	return end
}

// branchReplays reports whether a branch from s would replay, and so get a session that equals that of s.
func (a *Agent) branchReplays(s *rollout.State) bool {
	if _, logsForItsBranch := s.Workspace.(outside.Workspace); logsForItsBranch {
		return false
	}
	if a.branching() == env.ByFork {
		return a.replaysAtFirstUse()
	}
	// A replay of a changed session fails. If it went on instead, the rows would depend on which sessions are evicted.
	return a.branching() == env.ByReplay && !sessionChanged(s)
}

// replaysAtFirstUse reports whether a fork has only a history. It then gets its session with its first action, and
// idle sessions can still be in its way.
func (a *Agent) replaysAtFirstUse() bool {
	return a.envCan.ForkReplays != nil && a.envCan.ForkReplays()
}

// checkStep takes the result of the step from s to next. It returns [replay.ErrLost] if the idle time of the session
// may have caused that result, which must then become neither an observation nor a reward.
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
		if h.doubts(t.Transition) {
			return lostAt(t.Transition)
		}
		h.opened(0)
		h.unproven = false
		h.used = time.Now()
		h.cost += t.Timing.Apply
	}
	if next.Settled != nil && h.doubts(next.Settled) {
		return lostAt(next.Settled)
	}
	return err
}

// lostAt returns [replay.ErrLost] with the answer that is discarded.
func lostAt(tr *rollout.Transition) error {
	answer := textOf(tr)
	if tr.Failure != nil {
		answer = tr.Failure.Error()
	}
	return fmt.Errorf("%w: it answered %.500q", replay.ErrLost, answer)
}

// doubts reports whether an answer may be that of an expired session.
func (h *handover) doubts(tr *rollout.Transition) bool {
	switch {
	case !h.unproven:
		return false
	case tr.Broke, tr.Stop == rollout.StopTimeLimit, tr.Done && tr.Failure != nil:
		// This decides the reward, and happens at most once in a rollout.
		return true
	case tr.Failure != nil && h.idle >= mayExpire:
		// Without the idle time, each wrong argument of the model would cost a replay.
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

// opened notes that the expansion has a session, and how long its reset took if it had one.
func (h *handover) opened(reset time.Duration) {
	if h != nil {
		h.Opened(reset)
	}
}

// rebuilt notes that a new session has reached the start of the expansion.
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
