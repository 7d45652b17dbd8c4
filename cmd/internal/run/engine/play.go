package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"focus/agent"
	"focus/cmd/internal/run/tally"
	"focus/env"
	"focus/internal/account"
	"focus/internal/blame"
	"focus/internal/figures"
	"focus/internal/kvslot"
	"focus/internal/replay"
	"focus/internal/replies"
	"focus/internal/secret"
	"focus/rollout"
	"focus/search"
)

// start is the beginning of an edge. A rollout holds its stack while it waits, so the functions that it
// waits in take large values by pointer, and leave their copies to other functions, which are not inlined.
// Go doubles a stack that is full, and that of a usual rollout just fits into 32 KiB.
type start struct {
	*source
	task rollout.Task
	// from is the state to continue. It is the zero State at the root.
	from rollout.State
	// replay is the number of tool calls that rebuild the environment of that state.
	replay int
	x      search.Expansion
	// needsSession says that a reward reads the environment, so the log cannot answer in its place.
	needsSession bool
	// count counts for the group of the edge.
	count *tally.Counters
	given *givenStart
	// replies answers the requests of the present attempt.
	replies agent.Replies
	// path and estimates are what the present attempt has made.
	path      []agent.Checkpoint
	estimates estimates
	// counted is the number of turns that earlier attempts have added to the counts of the run.
	counted int
	// run ends when the run is stopped. The context of an attempt can end with that attempt.
	run context.Context
	// group and origin are those of [played].
	group    *active
	origin   figures.Rollout
	handover replay.Handover
	// way is the time of the rollout before this edge.
	way way
	// hasSession says that the present try has got one, and goneBefore is [crowding].gone at its start.
	hasSession atomic.Bool
	goneBefore int64
	// hasRoom says that [engine.makeRoom] has closed the idle sessions for this edge.
	hasRoom bool
	// scoredTokens counts those of the player's scores that the tally has.
	scoredTokens int
	// lost says why the session that it took over was given up, or is nil.
	lost error
}

// attempts plays an edge, and again after a failure. The log of replies has what the model said before the
// failure, so it is not asked again. The cost is that of the last attempt.
func (e *engine) attempts(ctx context.Context, at *start) *search.Result {
	out := &search.Result{Ticket: at.x.Ticket, Attempt: 1}
	at.run = ctx
	at.handover.Opened = at.opened
	at.handover.Replayed = at.count.Replayed
	r := retrier{limit: e.Retries, isFinal: permanent, work: at.lane.Work(ctx), successes: &e.successes}
	r.onRetry = func(err error) {
		if err != nil {
			at.count.Failure(at.task, failureOf(ctx, err, "environment"))
		}
		at.count.Retry()
		at.discardAttempt()
		out.Attempt++
	}
	began := time.Now()
	err := r.run(ctx, func(ctx context.Context) error {
		began = time.Now()  // the wait for a place or a server is no cost of the rollout
		at.discardAttempt() // after the wait for a server
		out.Cost = search.Cost{}
		return e.watch(ctx, func(ctx context.Context, from agent.Replies) error {
			at.replies = from
			for {
				at.goneBefore = e.crowding.gone.Load()
				err := e.try(ctx, at, &out.Cost)
				if !e.endTry(ctx, at, err) {
					return withReasonForReplay(ctx, err, at.lost)
				}
				if errors.Is(err, replay.ErrLost) {
					at.lost = err
				}
				at.discardAttempt()
				began = time.Now()
				out.Cost = search.Cost{}
			}
		})
	})
	closeKept(at.handover.From.Swap(nil)) // if no try has begun
	if at.hasRoom {
		e.crowding.needRoom.Add(-1)
	}
	out.Failure = at.settle(ctx, err)
	out.Path = at.estimated()
	out.Cost.WallTime += time.Since(began)
	return out
}

// withReasonForReplay adds why a rollout was replayed, if that replay has differed. The reason can be an exception in
// the user's code, which nothing else would show.
func withReasonForReplay(ctx context.Context, err, lost error) error {
	if err == nil || lost == nil || failureOf(ctx, err, "").Cause != (&agent.ReplayError{}).Cause() {
		return err
	}
	return fmt.Errorf("%w. It was replayed because %s", err, lost.Error())
}

// endTry reports whether the keeping of sessions may have caused the error of a try. The next try then belongs to the
// same attempt, so that it uses no retry and the rows do not show it. Each cause can occur once for an edge.
func (e *engine) endTry(ctx context.Context, at *start, err error) (again bool) {
	closeKept(at.handover.From.Swap(nil)) // if the player has not taken it
	hadSession := at.hasSession.Swap(false)
	if hadSession {
		at.openings.open.Add(-1)
	}
	switch {
	case err == nil:
		return false
	case blame.IsShortage(err) || wasShed(ctx):
		e.makeRoom(ctx, at)
		return false // the lane must hear of it, and that uses no retry either
	case ctx.Err() != nil:
		return false
	case errors.Is(err, replay.ErrLost):
		return true
	}
	return !hadSession && at.openings.reported.Load() && e.makeRoom(ctx, at)
}

func (at *start) discardAttempt() {
	closeKept(at.handover.End.Swap(nil))
	releaseAll(at.path)
	at.path = nil
	at.estimates = estimates{}
}

// settle ends the last attempt, and returns the failure of the edge or nil.
//
//go:noinline
func (at *start) settle(ctx context.Context, err error) *rollout.Failure {
	if len(at.path) == 0 {
		at.path = at.unplayed()
	}
	end := &at.path[len(at.path)-1].State
	end.Hint = cmp.Or(at.x.Hint, end.Hint) // also if it has failed before the player took the hint
	end.Failure = secret.Of(ctx).Failure(end.Failure)
	switch {
	case err != nil && ctx.Err() != nil:
		end.Stop = rollout.StopCancelled
	case err != nil:
		// The rollout fails and has no reward. A 0 would teach the model to avoid what it has not caused.
		f := failureOf(ctx, err, "environment")
		at.count.Failure(at.task, f)
		*end = end.Ended(rollout.StopFailed, f)
		return end.Failure
	case end.Reason() == rollout.StopFailed:
		// The player has ended it so, as when its prompt is too long. Another attempt would end in the same way.
		if f := end.Failure; f != nil && !tally.Dropped(f) {
			at.count.Failure(at.task, f)
		}
		return end.Failure
	case at.scorer.early:
		at.scorer.score(ctx, ofSearch, end)
	}
	return nil
}

// watch calls play with the source of its replies. The governor watches rollouts that are not light.
func (e *engine) watch(ctx context.Context, play func(context.Context, agent.Replies) error) error {
	if e.governor == nil || e.Growth.Weight == Light {
		return play(ctx, e.replies)
	}
	return e.governor.tries.watch(ctx, e.replies, play)
}

// try plays an edge once, asks for its values, and adds its cost to cost.
func (e *engine) try(ctx context.Context, at *start, cost *search.Cost) error {
	defer account.Begin(ctx, account.Player).End()
	began := time.Now()
	x := e.expansion(ctx, at)
	if x.From != nil {
		cost.ToolCalls += at.replay // also if the session is taken over, which can depend on timing
	} else {
		var err error
		x.Start, err = e.startOf(ctx, at)
		if err != nil {
			return err
		}
	}
	x.Log = e.Log.Answers(at.run, at.task.Key(), at.x.Branch)
	var scored atomic.Int64 // a manager can score in several goroutines
	x.Scored = func(tokens int) { scored.Add(int64(tokens)) }
	steps := at.recordSteps(x)
	if steps != nil {
		ctx = replies.ForLogged(ctx, steps) // for users' players that call the released env.Logged
	}
	e.gauges.playing.Add(1)
	path, turns, err := playSafely(ctx, at.Player, x, &at.from)
	e.gauges.playing.Add(-1)
	at.countScores(int(scored.Load()), cost)
	if err == nil {
		err = cmp.Or(checkHint(x, path), e.Values.checkPictures(path))
	}
	// Logged answers come without a session. So they are logged only if no branch will fork this one.
	// The environment of a try that was shed may have scored the cancellation, and the next try would get that answer.
	if steps != nil && err == nil && at.needsNoSession(path) && !wasShed(ctx) {
		steps.Finish()
	}
	at.path = path
	// Branches can start from the checkpoints before a failure, so those need values too.
	if e.Values != nil && (err == nil || !e.Values.EveryNode) {
		err = cmp.Or(err, e.askValues(ctx, at, x.Log, cost))
	}
	for _, t := range turns {
		cost.Turns++
		cost.PromptTokens += t.PrefixLen
		cost.GeneratedTokens += t.Context.Len() - t.PrefixLen
		if t.Timing.Started.Before(began) {
			cost.WallTime += t.Timing.Generate // the reply came from the log
		}
		if t.Transition != nil {
			cost.ToolCalls += t.Transition.ToolCalls
		}
	}
	return err
}

// countScores takes the tokens of all scores in one attempt. A retry asks for those of the earlier attempts again, and
// they must count only once.
func (at *start) countScores(tokens int, cost *search.Cost) {
	cost.PromptTokens += tokens
	if tokens > at.scoredTokens {
		at.count.Scores(tokens - at.scoredTokens)
		at.scoredTokens = tokens
	}
}

// recordSteps makes the log of an expansion keep its steps. It returns nil if the player may play them again.
func (at *start) recordSteps(x *agent.Expansion) *replies.Steps {
	switch {
	case !at.playsOnce():
		return nil
	case x.From == nil:
		return x.Log.RecordSteps(stepsName(x.Branch, x.Start))
	}
	return x.Log.RecordStepsAfter(stepsName(x.Branch, x.From), stepsName(x.From.Branch, x.From), x.From.Len())
}

// expansion returns what the player gets in one attempt.
func (e *engine) expansion(ctx context.Context, at *start) *agent.Expansion {
	seen := 0
	tools := at.tools(at.task)
	x := &agent.Expansion{
		Task: at.task, Branch: at.x.Branch, Decisions: at.x.Decisions, Keep: at.x.Keep, Sampling: at.x.Sampling.Params, Replies: at.replies,
		Step: func(added []*rollout.Turn) {
			// A retry plays the turns of the earlier attempts again, and they must count only once.
			before := seen
			seen += len(added)
			added = added[min(len(added), max(0, at.counted-before)):]
			at.counted = max(at.counted, seen)
			at.count.Step(added)
			at.count.Read(ctx, added, e.decode, tools)
		},
	}
	x.Handover = &at.handover
	x.Hint = at.x.Hint
	if at.x.From != search.Root {
		x.From = &at.from
	}
	return x
}

// unplayed returns the path of an edge that ends where it began. The session belongs to the checkpoint there.
//
//go:noinline
func (at *start) unplayed() []agent.Checkpoint {
	path := []agent.Checkpoint{{State: at.from}}
	s := &path[0].State
	s.Task = at.task
	s.Branch = at.x.Branch
	s.Env = nil
	s.Workspace = nil
	return path
}

// needsNoSession reports whether an expansion has ended well and no other one needs its session.
func (s *source) needsNoSession(path []agent.Checkpoint) bool {
	byReplay := s.can.Branching == env.ByReplay // then checkpoints have no session
	if end := path[len(path)-1].State; end.Done() {
		return end.Reason().Scored() && (len(path) == 1 || byReplay)
	}
	return byReplay
}

// playSafely returns the path of an expansion and its new turns. A player that panics
// or does not continue from its start has failed: the error says so, and there is no
// path.
func playSafely(ctx context.Context, p Player, x *agent.Expansion, from *rollout.State) (path []agent.Checkpoint, turns []*rollout.Turn, err error) {
	defer func() {
		if r := recover(); r != nil {
			path = nil
			turns = nil
			err = fmt.Errorf("play task %s, branch %q: panic: %v\n%s", x.Task.ID, x.Branch, r, debug.Stack())
		}
	}()
	ctx, held := kvslot.Begin(ctx)
	defer held.End()
	path, err = p.Play(ctx, *x)
	if len(path) == 0 {
		return nil, nil, cmp.Or(err, fmt.Errorf("play task %s, branch %q: the player returned no checkpoint", x.Task.ID, x.Branch))
	}
	return withTurns(path, from, err)
}

// withTurns adds the new turns to what a player returned.
func withTurns(path []agent.Checkpoint, from *rollout.State, err error) ([]agent.Checkpoint, []*rollout.Turn, error) {
	turns, edgeErr := path[len(path)-1].State.Edge(*from)
	if edgeErr != nil {
		releaseAll(path)
		return nil, nil, errors.Join(err, edgeErr)
	}
	return path, turns, err
}

// release closes the resources of all checkpoints of a finished tree.
func release(t *search.Tree) {
	for n := range t.Nodes() {
		n.State = agent.Release(n.State)
	}
}

//go:noinline
func releaseAll(path []agent.Checkpoint) {
	for i := range path {
		agent.Release(path[i].State)
	}
}
