package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/facts"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

var errSessionOver = wire.Errorf(wire.SessionOver, "the rollout has ended")

// lifecycle knows whether a session still runs, and records what decides its stop reason: a failure, a limit or a
// refused request. It is safe for concurrent use.
type lifecycle struct {
	// playerCtx ends when the job stops the rollout.
	playerCtx context.Context
	// ctx ends when the trained policy takes no more requests of the session.
	ctx    context.Context
	cancel context.CancelFunc
	// otherCtx ends when the other models take no more requests. It outlives a limit of the rollout, because
	// the program may then still ask its judge for the reward.
	otherCtx    context.Context
	cancelOther context.CancelFunc
	counts      *counter

	// mu guards causes. A cause is recorded, and ctx is cancelled for it, in one step under mu.
	mu     sync.Mutex
	causes stopCauses
}

// stopCauses is what a session knows about the end of its rollout, apart from how the program has exited.
type stopCauses struct {
	// err is the failure that has ended the session. With it, the rollout has no reward.
	err error
	// limit says that a limit of turns or tokens, or a sampled picture token, has ended the session.
	limit rollout.StopReason
	// limitFailure explains the limit if a fold has failed.
	limitFailure *rollout.Failure
	// scoredRefusal is the last refusal that the model's own tokens have caused, such as a prompt that is too long.
	// It is nil again once a later request has got a turn.
	scoredRefusal *rollout.Failure
	// unscoredRefusal is the first refusal of any other kind. With it, the rollout has no reward.
	unscoredRefusal *rollout.Failure
}

func newLifecycle(playerCtx context.Context, counts *counter) *lifecycle {
	l := &lifecycle{playerCtx: playerCtx, counts: counts}
	l.ctx, l.cancel = context.WithCancel(playerCtx)
	l.otherCtx, l.cancelOther = context.WithCancel(playerCtx)
	return l
}

// isOver reports whether the trained policy takes no more requests.
func (l *lifecycle) isOver() bool { return l.ctx.Err() != nil }

// stopCauses returns the failure, the limit and the refusals that have been recorded so far.
func (l *lifecycle) stopCauses() stopCauses {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.causes
}

// close ends the session because its program has ended.
func (l *lifecycle) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	// If the job was stopped, the program did not end by itself, and must not be scored.
	if l.causes.err == nil {
		l.causes.err = l.playerCtx.Err()
	}
	l.cancel()
}

// stopAt ends the session at a limit. The rollout is still scored.
func (l *lifecycle) stopAt(limit rollout.StopReason) { l.stopFor(limit, nil) }

// stopFor is [lifecycle.stopAt] with an explanation, which may be nil.
func (l *lifecycle) stopFor(limit rollout.StopReason, why *rollout.Failure) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.causes.limit = limit
	l.causes.limitFailure = why
	l.cancel()
}

// fail ends the session with an error, so that the rollout gets no reward.
func (l *lifecycle) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// After the end, an error is only the effect of the cancellation, and must not cost the rollout its reward.
	if l.isOver() {
		return
	}
	l.causes.err = err
	if errors.Is(err, policy.ErrNoPictures) {
		l.causes.err = blame.Mark(blame.Job, err)
	}
	l.cancel()
}

// abandon ends a session whose program has gone without a reply. That counts also after a limit, because the program
// may have reached the limit only for want of that reply.
func (l *lifecycle) abandon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.causes.err = cmp.Or(l.causes.err, l.playerCtx.Err(), error(errAbandoned))
	l.cancel()
}

// otherModelError is a failure of a model that is not the trained policy.
type otherModelError struct{ error }

func (e otherModelError) Unwrap() error { return e.error }
func (otherModelError) Cause() string   { return "other_model" }

// failOther ends the session with an error of the model with this name, which is not the trained policy. The rollout
// gets no reward, also after a limit: what the program does without its judge or its simulated user says nothing
// about the policy.
func (l *lifecycle) failOther(name string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// After the end, an error is only the effect of the cancellation.
	if l.otherCtx.Err() != nil || l.causes.err != nil {
		return
	}
	l.causes.err = otherModelError{fmt.Errorf("player.models.%s: %w", name, err)}
	l.cancel()
	l.cancelOther()
}

// recoverPanic turns a panic into a failure of the session, so that the program is not scored for it. It works only
// if it is deferred directly.
func (l *lifecycle) recoverPanic() {
	if r := recover(); r != nil {
		l.fail(fmt.Errorf("gateway: panic: %v\n%s", r, debug.Stack()))
	}
}

// scoredRefusals has the refusals that the model's own tokens cause, with the stop reason of a program that ends there.
var scoredRefusals = map[wire.Cause]rollout.StopReason{
	wire.ContextFull: rollout.StopContextFull,
	wire.BadReply:    rollout.StopRefused,
}

// refuse records why a request gets no turn, and returns the error for the program.
func (l *lifecycle) refuse(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	// The program does not learn the cause of a failure, which may name servers and keys.
	if l.causes.err != nil && l.playerCtx.Err() == nil {
		return wire.Errorf(wire.Internal, "the model is lost, and the rollout has ended")
	}
	if l.isOver() || errors.Is(err, context.Canceled) {
		return errSessionOver
	}
	refusal := asRefusal(err)
	if stop, scored := scoredRefusals[refusal.Cause]; scored {
		l.counts.add(tally.GroupRefused.Of(string(stop)))
		l.causes.scoredRefusal = &rollout.Failure{Class: rollout.FailureTask, Cause: string(stop), Detail: refusal.Message}
		return refusal
	}
	// No reply is known to have caused this, so the rollout gets no reward, whatever the program does next. A tool
	// that catches the 404 of /v1/embeddings finds nothing, and a 0 for that would teach the model not to search.
	if l.causes.unscoredRefusal == nil {
		l.causes.unscoredRefusal = &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: facts.RefusedRequest, Detail: refusal.Message}
	}
	l.counts.addRefused(cmp.Or(refusal.Name, "bad_request"))
	return refusal
}

// forgetScoredRefusal records that the program has got over its last refusal, for example by a compaction. That
// refusal is then not the reason why the rollout ends.
func (l *lifecycle) forgetScoredRefusal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.causes.scoredRefusal = nil
}

// noteUnscoredRefusal leaves the rollout without a reward because of a request that the untrained policy has refused.
func (l *lifecycle) noteUnscoredRefusal(refusal *rollout.Failure) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.causes.unscoredRefusal = cmp.Or(l.causes.unscoredRefusal, refusal)
}

// endError returns the error that a program gets in place of another model's answer when the session has ended. It
// leaves out the cause of a failure, which may name servers and keys.
func (l *lifecycle) endError() error {
	if l.stopCauses().err != nil {
		return wire.Errorf(wire.SessionOver, "a model has failed, so the rollout has ended without a reward")
	}
	return errSessionOver
}

// stopReason returns why the rollout has ended. A limit or a refusal goes before the way in which the program has
// ended, because that is often only their effect.
func (c stopCauses) stopReason(programStop rollout.StopReason, programFailure *rollout.Failure) (rollout.StopReason, *rollout.Failure) {
	// A program often crashes when its request is refused at the end of the budget. The budget is the reason.
	if c.limit != "" {
		return c.limit, c.limitFailure
	}
	// A program also crashes when its last prompt was too long, or the chat template refused a reply in it. But a
	// program that ran on until its time was up did not end because of the refusal.
	if c.scoredRefusal != nil && programStop != rollout.StopTimeLimit {
		return rollout.StopReason(c.scoredRefusal.Cause), c.scoredRefusal
	}
	return programStop, programFailure
}

// failureWithoutTurn says why a rollout has no trained turn. The program has used no reply, so the policy cannot
// be the cause. For example, the program is not installed. That must not look like the reward 0.
func (c stopCauses) failureWithoutTurn(programFailure *rollout.Failure) *rollout.Failure {
	noTurn := &rollout.Failure{Cause: "no_turn", Detail: "the program ended before it got a reply from the model"}
	failure := *cmp.Or(c.scoredRefusal, programFailure, noTurn)
	failure.Class = rollout.FailureInfrastructure
	return &failure
}
