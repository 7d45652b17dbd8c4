package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"focus/agent"
	"focus/cmd/internal/run/tally"
	"focus/env"
	"focus/internal/backoff"
	"focus/internal/blame"
	"focus/internal/kvslot"
	"focus/internal/replies"
	"focus/internal/secret"
	"focus/internal/throttle"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// between is the wait between two attempts.
var between = backoff.Doubling{First: 200 * time.Millisecond, Longest: 10 * time.Second}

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
	// count counts for the group of the edge.
	count *tally.Counters
	given *givenStart
	// replies answers the requests of the present attempt.
	replies agent.Replies
	// estimates are those of [Config.OwnValues] for the path of the present attempt.
	estimates []*float64
	// run ends when the run is stopped. The context of an attempt can end with that attempt.
	run context.Context
}

// attempts plays an edge and tries again after a failure, until the retries are used or ctx is
// done. The log of replies has what the model said before the failure, so it is not asked again. A
// failure that another rollout caused uses no retry. The cost is that of the last attempt.
func (e *engine) attempts(ctx context.Context, at *start) *search.Result {
	var (
		// freeRetries counts those that a neighbour has caused, since the job had this many successes.
		retries, freeRetries int
		successes            int64
		// counted is the number of turns that earlier attempts have added to the counts of the run.
		counted int
	)
	out := &search.Result{Ticket: at.x.Ticket}
	at.run = ctx
	work := at.lane.Work(ctx)
	for attempt := 1; ; attempt++ {
		began := time.Now()
		out.Attempt = attempt
		var path []agent.Checkpoint
		err := work.Try(ctx, func(ctx context.Context) error {
			began = time.Now() // the wait for a place is no cost of the rollout
			return blame.Await(ctx, func() error {
				releaseAll(path)
				out.Cost = search.Cost{}
				at.estimates = nil
				return e.watch(ctx, func(ctx context.Context, from agent.Replies) (err error) {
					at.replies = from
					path, err = e.try(ctx, at, &out.Cost, &counted)
					return err
				})
			})
		})
		if path == nil {
			path = at.unplayed()
			at.estimates = nil // they are those of an earlier attempt
		}
		end := &path[len(path)-1].State
		end.Failure = secret.Of(ctx).Failure(end.Failure)
		f := end.Failure
		if err != nil {
			f = secret.Of(ctx).Failure(rollout.InfrastructureFailure(err, "environment"))
			f.Err = err
		}
		// Another rollout has ended well meanwhile, so the machine is not broken.
		if now := e.successes.Load(); now > successes {
			freeRetries, successes = 0, now
		}
		var pause time.Duration // 0 after the last attempt
		switch {
		case err == nil:
			out.Failure = at.ownFailure(end)
			if at.scorer.early {
				at.scorer.score(ctx, end)
			}
		case ctx.Err() != nil:
			end.Stop = rollout.StopCancelled
		case work.Again(err):
			// The host has run out of memory, disk or processes. The lane ends these tries, by stopping the job.
			pause = between.First
		case blame.Of(err) == blame.Neighbour && freeRetries < throttle.MaxFreeRetries:
			// Another rollout has killed the worker that this one shared. If that used a retry, long rollouts
			// would fail more often than short ones.
			freeRetries++
			pause = between.First
		case retries >= e.Retries || permanent(err):
			// The rollout fails and has no reward. A 0 would teach the model to avoid what it has not caused.
			out.Failure = at.giveUp(end, f)
		default:
			at.count.Failure(at.task, f)
			pause = between.Delay(retries, 0)
			retries++
		}
		if pause == 0 {
			out.Path = e.estimated(ctx, at, path)
			out.Cost.WallTime += time.Since(began)
			return out
		}
		releaseAll(path)
		at.count.Retry()
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// watch calls play with the source of its replies. The governor watches rollouts that are not light.
func (e *engine) watch(ctx context.Context, play func(context.Context, agent.Replies) error) error {
	if e.governor == nil || e.Growth.Weight == Light {
		return play(ctx, e.replies)
	}
	return e.governor.tries.watch(ctx, e.replies, play)
}

// ownFailure counts and returns the failure of a rollout that its player has ended as failed without an error,
// as when its prompt is too long. Another attempt would end in the same way.
func (at *start) ownFailure(end *rollout.State) *rollout.Failure {
	if end.Reason() != rollout.StopFailed {
		return nil
	}
	if f := end.Failure; f != nil && !tally.Dropped(f) {
		at.count.Failure(at.task, f)
	}
	return end.Failure
}

// giveUp ends a rollout after its last attempt, and returns its failure.
//
//go:noinline
func (at *start) giveUp(end *rollout.State, f *rollout.Failure) *rollout.Failure {
	at.count.Failure(at.task, f)
	*end = end.Ended(rollout.StopFailed, f)
	return end.Failure
}

// try plays an edge once and adds its cost to cost. The path is never empty. counted is the number
// of turns that were counted in earlier attempts, which have the same turns.
func (e *engine) try(ctx context.Context, at *start, cost *search.Cost, counted *int) ([]agent.Checkpoint, error) {
	began := time.Now()
	x := e.expansion(at, counted)
	if x.From != nil {
		cost.ToolCalls += at.replay
	} else {
		var err error
		x.Start, err = e.startOf(ctx, at)
		if err != nil {
			return at.unplayed(), err
		}
	}
	x.Log = e.Log.Answers(at.run, at.task.Key(), at.x.Branch)
	steps := at.recordSteps(x)
	if steps != nil {
		ctx = replies.ForLogged(ctx, steps) // for users' players that call the released env.Logged
	}
	e.gauges.playing.Add(1)
	path, turns, err := playSafely(ctx, at.Player, x, &at.from)
	e.gauges.playing.Add(-1)
	if err == nil {
		err = e.checkValuePictures(path)
	}
	// Logged answers come without a session. So they are logged only if no branch will fork this one.
	// The environment of a try that was shed may have scored the cancellation, and the next try would get that answer.
	if steps != nil && err == nil && at.needsNoSession(path) && !wasShed(ctx) {
		steps.Finish()
	}
	if err == nil && e.OwnValues != nil {
		path, err = e.askOwnValues(ctx, at, x.Log, path)
	}
	if len(path) == 0 {
		path = at.unplayed()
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
	return path, err
}

// recordSteps makes the log of an expansion keep its steps. It returns nil if the player may play them again.
func (at *start) recordSteps(x *agent.Expansion) *replies.Steps {
	switch {
	case !at.can.PlayOnce:
		return nil
	case x.From == nil:
		return x.Log.RecordSteps(stepsName(x.Branch, x.Start))
	}
	return x.Log.RecordStepsAfter(stepsName(x.Branch, x.From), stepsName(x.From.Branch, x.From), x.From.Len())
}

// expansion returns what the player gets in one attempt.
func (e *engine) expansion(at *start, counted *int) *agent.Expansion {
	seen := 0
	tools := at.tools(at.task)
	x := &agent.Expansion{
		Task: at.task, Branch: at.x.Branch, Decisions: at.x.Decisions, Keep: at.x.Keep, Sampling: at.x.Sampling.Params, Replies: at.replies,
		Step: func(added []*rollout.Turn) {
			// A retry plays the turns of the earlier attempts again, and they must count only once.
			before := seen
			seen += len(added)
			added = added[min(len(added), max(0, *counted-before)):]
			*counted = max(*counted, seen)
			at.count.Step(added)
			at.count.Read(added, e.decode, tools)
		},
	}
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

// permanent reports whether the expansion must not be played again. This is also so after a request
// to the model failed, because the policy has already sent it again.
func permanent(err error) bool {
	_, request := errors.AsType[*policy.Error](err)
	return request || blame.Of(err) == blame.Refused || faultOfJob(err) || errors.Is(err, blame.ErrStillGone)
}

// faultOfJob reports whether one such error stops the job.
func faultOfJob(err error) bool {
	return blame.Of(err) == blame.Job || errors.Is(err, policy.ErrNoPictures)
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
