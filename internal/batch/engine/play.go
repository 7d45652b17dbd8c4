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
	"focus/env"
	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/fault/standstill"
	"focus/internal/host/account"
	"focus/internal/host/kvslot"
	"focus/internal/host/pausetime"
	"focus/internal/resume/replay"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
)

// expansionRun is the state of one expansion while it plays, over all its attempts.
//
// A rollout holds its stack while it waits. So the functions that it waits in take large values by pointer, and leave
// their copies to other functions, which are not inlined. Go doubles a stack that is full, and the stack of a usual
// rollout just fits into 32 KiB.
type expansionRun struct {
	*source
	task rollout.Task
	// from is the state that the expansion continues. It is the zero State at the root.
	from rollout.State
	// replay is the number of tool calls that rebuild the environment at the start of the expansion.
	replay int
	x      search.Expansion
	// needsSession says that a reward reads the environment, so the log cannot answer in its place.
	needsSession bool
	// observer gets the events of the expansion's group.
	observer events.GroupObserver
	given    *givenStart
	// replies answers the requests to the policy in the current attempt.
	replies agent.Replies
	// path has the checkpoints that the current attempt has reached, and estimates has their values.
	path      []agent.Checkpoint
	estimates estimates
	// counted is the number of turns that earlier attempts have reported.
	counted int
	// run is the context.Context of the whole run, which ends when the run is stopped. The context of an
	// attempt can end earlier.
	run context.Context
	// group is the group that the expansion belongs to.
	group    *openGroup
	handover replay.Handover
	// elapsed is the wall time that the rollout has taken before this expansion.
	elapsed pathTime
	// hasSession says that the current try has got a session of the environment. goneBefore is the value of
	// [crowding].gone when that try began.
	hasSession atomic.Bool
	goneBefore int64
	// hasRoom says that [expander.makeRoom] has already closed the idle sessions for this expansion.
	hasRoom bool
	// scoredTokens is the number of tokens that the expansion has scored and reported, over all attempts.
	scoredTokens int
	// unused has the background summaries that the current try has not used. Only the last try counts, because it
	// gets the summaries of earlier ones from the log, and can still use them.
	unused events.SummariesUnused
	// lost says why the session that the expansion took over was given up, or is nil.
	lost error
	// stoodStill returns an error if the process has stood still during the current try. repeats counts the tries that
	// were repeated for that reason.
	stoodStill func() error
	repeats    int
}

// attempts plays an expansion, and retries it after a failure. The log of replies has what the model said before the
// failure, so the model is not asked again. The result has the cost of the last attempt.
func (e *expander) attempts(ctx context.Context, at *expansionRun) *search.Result {
	out := &search.Result{Ticket: at.x.Ticket, Attempt: 1}
	if at.x.Stopped {
		out.Path = at.stopped()
		return out
	}
	at.run = ctx
	at.handover.Opened = at.opened
	at.handover.Replayed = func(calls int) { at.observer.Observe(events.Replayed(calls)) }
	r := retrier{limit: e.retries, isFinal: permanent, work: at.lane.Work(ctx), successes: e.successes}
	r.onRetry = func(err error) {
		if err != nil {
			at.observer.Observe(events.TryFailed{Failure: failureOf(ctx, err, "environment")})
		}
		at.observer.Observe(events.Retried{})
		at.discardAttempt()
		out.Attempt++
	}
	watch := pausetime.Start(e.replies.paused)
	err := r.run(blame.WithTries(ctx, string(at.task.ID)), func(ctx context.Context) error {
		// The clock starts again, because the wait for a slot or a server is no cost of the rollout.
		watch = pausetime.Start(e.replies.paused)
		// An attempt that was repeated after the wait for a server can have left checkpoints.
		at.discardAttempt()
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
				watch = pausetime.Start(e.replies.paused)
				out.Cost = search.Cost{}
			}
		})
	})
	// The session that was handed over is still open if no try has begun.
	closeKept(at.handover.From.Swap(nil))
	if at.hasRoom {
		e.crowding.needRoom.Add(-1)
	}
	if at.unused != nil {
		at.observer.Observe(at.unused)
	}
	out.Failure = at.settle(ctx, err)
	out.Path = at.estimated()
	out.Cost.WallTime += watch.Elapsed()
	return out
}

// withReasonForReplay adds to the error of a replay that has differed why the rollout was replayed at all. The reason
// can be an exception in the user's code, which nothing else would show.
func withReasonForReplay(ctx context.Context, err, lost error) error {
	if err == nil || lost == nil || failureOf(ctx, err, "").Cause != (&agent.ReplayError{}).Cause() {
		return err
	}
	return fmt.Errorf("%w. It was replayed because %s", err, lost.Error())
}

// endTry ends one try of an expansion, and reports whether to repeat it because of a standstill, or because a kept or
// idle session may have caused its error. The repetition belongs to the same attempt, so it uses no retry and the rows
// do not show it. Each cause but a standstill can occur once for an expansion.
func (e *expander) endTry(ctx context.Context, at *expansionRun, err error) (again bool) {
	// The session that was handed over is still open if the player has not taken it.
	closeKept(at.handover.From.Swap(nil))
	hadSession := at.hasSession.Swap(false)
	if hadSession {
		at.openings.open.Add(-1)
	}
	switch {
	case err == nil:
		return false
	case blame.IsShortage(err) || wasShed(ctx):
		e.makeRoom(ctx, at)
		// The error goes to the caller, because the throttle must learn of a shortage. Its retry is free too.
		return false
	case ctx.Err() != nil:
		return false
	case errors.Is(err, replay.ErrLost):
		return true
	case errors.Is(err, standstill.Err):
		at.repeats++
		return at.repeats <= standstill.MaxRepeats
	}
	return !hadSession && at.openings.reported.Load() && e.makeRoom(ctx, at)
}

func (at *expansionRun) discardAttempt() {
	closeKept(at.handover.End.Swap(nil))
	releaseAll(at.path)
	at.path = nil
	at.estimates = estimates{}
}

// settle ends the last attempt of an expansion, and returns its failure or nil. It scores a finished rollout if the
// search reads rewards.
//
//go:noinline
func (at *expansionRun) settle(ctx context.Context, err error) *rollout.Failure {
	if len(at.path) == 0 {
		at.path = at.unplayed()
	}
	end := &at.path[len(at.path)-1].State
	// The rollout counts as hinted also if it has failed before the player took the hint.
	end.Hint = cmp.Or(at.x.Hint, end.Hint)
	end.Failure = secret.Of(ctx).Failure(end.Failure)
	switch {
	case err != nil && ctx.Err() != nil:
		end.Stop = rollout.StopCancelled
	case err != nil:
		// The rollout fails and has no reward. A 0 would teach the model to avoid what it has not caused.
		f := failureOf(ctx, err, "environment")
		at.observer.Observe(events.TryFailed{Failure: f})
		*end = end.Ended(rollout.StopFailed, f)
		return end.Failure
	case end.Reason() == rollout.StopFailed:
		// The player itself has marked the rollout as failed, as when its prompt is too long. Another attempt would end
		// in the same way.
		if f := end.Failure; f != nil && !facts.Dropped(f) {
			at.observer.Observe(events.TryFailed{Failure: f})
		}
		return end.Failure
	case at.scorer.early:
		at.zeroBrokenEnd(end)
		at.scorer.score(ctx, ofSearch, end)
		at.zeroNones(end)
	default:
		at.zeroBrokenEnd(end)
	}
	return nil
}

// watch runs one attempt, and gives it the source of its replies. If rollouts use Python or processes and the
// concurrency grows, the governor can cancel the attempt when memory is short.
func (e *expander) watch(ctx context.Context, play func(context.Context, agent.Replies) error) error {
	if e.sheddable == nil {
		return play(ctx, e.replies)
	}
	return e.sheddable.watch(ctx, e.replies, play)
}

// try plays an expansion once, asks the value model about its checkpoints, and adds what it has used to cost.
func (e *expander) try(ctx context.Context, at *expansionRun, cost *search.Cost) error {
	defer account.Begin(ctx, account.Player).End()
	began := time.Now()
	at.stoodStill = e.standstills.fromNow()
	x := at.request()
	if x.From != nil {
		// The cost includes the tool calls of a replay even if a session is taken over instead, because
		// that can depend on timing.
		cost.ToolCalls += at.replay
	} else {
		var err error
		x.Start, err = e.startOf(ctx, at)
		if err != nil {
			return err
		}
	}
	x.Log = e.replies.log.Answers(at.run, at.task.Key(), at.x.Branch)
	x.Log.Doubt = at.stoodStill
	// The count of scored tokens is atomic, because a context manager can score in several goroutines.
	var scored atomic.Int64
	x.Scored = func(tokens int) { scored.Add(int64(tokens)) }
	steps := at.recordSteps(x)
	e.playing.Add(1)
	path, turns, err := playSafely(ctx, at.Player, x, &at.from)
	e.playing.Add(-1)
	at.countScores(int(scored.Load()), cost)
	if err := at.stoodStill(); err != nil {
		// No branch may start from these checkpoints either, because an observation in them can say "took over 5s".
		releaseAll(path)
		return err
	}
	if err == nil {
		err = cmp.Or(checkHint(x, path), e.values.checkPictures(path))
	}
	// The environment's answers are logged only if no branch will fork this session, because logged answers come
	// without a session. Nor are they logged for a try that was cancelled for memory: its environment may have scored
	// the cancellation, and the next try would get that answer.
	if steps != nil && err == nil && at.needsNoSession(path) && !wasShed(ctx) {
		steps.Finish()
	}
	at.path = path
	// Branches can start from the checkpoints before a failure, so these checkpoints need values too.
	if e.values != nil && (err == nil || !e.values.EveryNode) {
		err = cmp.Or(err, e.askValues(ctx, at, x.Log, cost))
	}
	for _, t := range turns {
		cost.Turns++
		cost.PromptTokens += t.PrefixLen
		cost.GeneratedTokens += t.Context.Len() - t.PrefixLen
		if t.Timing.Started.Before(began) {
			// A reply that began before this try came from the log. The time that it first took still counts.
			cost.WallTime += t.Timing.Generate
		}
		if t.Transition != nil {
			cost.ToolCalls += t.Transition.ToolCalls
		}
	}
	return err
}

// countScores counts the tokens that one attempt has scored. A retry scores the tokens of the earlier attempts again,
// and the run must count them only once.
func (at *expansionRun) countScores(tokens int, cost *search.Cost) {
	cost.PromptTokens += tokens
	if tokens > at.scoredTokens {
		at.observer.Observe(events.TokensScored(tokens - at.scoredTokens))
		at.scoredTokens = tokens
	}
}

// recordSteps makes the log keep the environment's answers in an expansion. It returns nil if the log may not answer in
// place of the environment.
func (at *expansionRun) recordSteps(x *agent.Expansion) *replies.Steps {
	switch {
	case !at.playsOnce():
		return nil
	case x.From == nil:
		return x.Log.RecordSteps(stepsName(x.Branch, x.Start))
	}
	return x.Log.RecordStepsAfter(stepsName(x.Branch, x.From), stepsName(x.From.Branch, x.From), x.From.Len())
}

// request builds the request that the player gets for one attempt.
func (at *expansionRun) request() *agent.Expansion {
	seen := 0
	step := &events.Stepped{Tools: at.tools(at.task)}
	x := &agent.Expansion{
		Task: at.task, Branch: at.x.Branch, Decisions: at.x.Decisions, Keep: at.x.Keep, Sampling: at.x.Sampling.Params, Replies: at.replies,
		Step: func(added []*rollout.Turn) {
			if at.stoodStill() != nil {
				// The try will be repeated, and the summary must not count its timeouts as mistakes.
				return
			}
			// A retry plays the turns of the earlier attempts again, and they must count only once.
			before := seen
			seen += len(added)
			step.Turns = added[min(len(added), max(0, at.counted-before)):]
			at.counted = max(at.counted, seen)
			at.observer.Observe(step)
		},
	}
	at.unused = nil
	x.Unused = func(turns []*rollout.Turn) { at.unused = append(at.unused, turns) }
	x.Handover = &at.handover
	x.Hint = at.x.Hint
	if at.x.From != search.Root {
		x.From = &at.from
	}
	return x
}

// unplayed returns the path of an expansion that has failed before it made any checkpoint. Its only state has no
// session, because the session belongs to the checkpoint at its start.
//
//go:noinline
func (at *expansionRun) unplayed() []agent.Checkpoint {
	path := []agent.Checkpoint{{State: at.from}}
	s := &path[0].State
	s.Task = at.task
	s.Branch = at.x.Branch
	s.Env = nil
	s.Workspace = nil
	return path
}

// needsNoSession reports whether an expansion has ended well, and no later expansion needs its session of
// the environment.
func (s *source) needsNoSession(path []agent.Checkpoint) bool {
	// If branches replay their actions, checkpoints have no session.
	byReplay := s.can.Branching == env.ByReplay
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

// withTurns returns the checkpoints of an expansion together with the turns that it has added. It fails if they do not
// continue from the expansion's start.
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
