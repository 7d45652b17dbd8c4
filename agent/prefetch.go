package agent

import (
	"context"
	"errors"

	contexts "focus/context"
	"focus/internal/host/account"
	"focus/internal/host/kvslot"
	"focus/rollout"
)

// prefetcher asks for the notes of a planned fold in the background, while the rollout goes on. It
// belongs to one call of Run or Play, which must cancel it before it returns. A nil prefetcher sends the
// request only when the notes are needed.
type prefetcher struct {
	// ctx is the context of the call of Run or Play that owns the prefetcher.
	ctx context.Context
	// request is the background request for the planned notes. It is nil unless one was sent and is still wanted.
	request *earlyRequest
	// unused is [Expansion].Unused. It may be nil.
	unused func([]*rollout.Turn)
}

// earlyRequest is a request for the notes of a planned fold, which runs in a goroutine of its own.
type earlyRequest struct {
	plan *plan
	stop context.CancelFunc
	// done is closed when the goroutine has ended. Only then may the other fields be read.
	done chan struct{}
	// answered says that the policy has replied. result and err are then what [plan.ask] has returned.
	answered bool
	result   contexts.Result
	err      error
}

// withPrefetch returns the agent for one call of Run or Play, with a prefetcher if a context manager plans its folds.
//
//go:noinline
func (a *Agent) withPrefetch(ctx context.Context, unused func([]*rollout.Turn)) *Agent {
	if !a.manager.plans {
		return a
	}
	out := new(*a)
	out.prefetch = &prefetcher{ctx: ctx, unused: unused}
	return out
}

// reachesFolds reports whether an expansion can be expected to play until its next fold. One that pauses after a
// few turns would only cancel its request.
func (a *Agent) reachesFolds(e *Expansion) bool {
	_, sparse := a.cfg.BranchPoints.(rollout.SparseCheckpoints)
	return sparse || e.Decisions <= 0
}

// follow starts the background request for the rollout's current plan, and cancels the request of an older plan.
func (f *prefetcher) follow(st *step) {
	p := st.currentPlan()
	if f == nil || f.request != nil && f.request.plan == p {
		return
	}
	f.cancel()
	if p == nil || !p.isWorthSending(st.state) {
		return
	}
	// The rollout does not wait for this request, so its time must not count for the rollout.
	ctx, stop := context.WithCancel(account.With(f.ctx, nil))
	f.request = &earlyRequest{plan: p, stop: stop, done: make(chan struct{})}
	go f.request.run(ctx, st.agent, st.state.Branch)
}

func (r *earlyRequest) run(ctx context.Context, a *Agent, branch string) {
	defer close(r.done)
	// A panic in the background request counts as no answer. If the notes are needed, the request and its panic are
	// repeated in the goroutine of the rollout.
	defer func() { _ = recover() }()
	ctx, held := kvslot.Apart(ctx)
	defer held.End()
	r.result, r.err = r.plan.ask(ctx, a, branch)
	_, unusable := errors.AsType[*contexts.IncompleteError](r.err)
	r.answered = r.err == nil || unusable
}

// cancel ends the background request for notes, if there is one, and reports it as unused.
func (f *prefetcher) cancel() {
	if f == nil || f.request == nil {
		return
	}
	r := f.finish()
	turns := r.result.Turns
	// A hook can give the summary, and then nothing was asked.
	wasAsked := !r.answered || len(turns) > 0
	if wasAsked && f.unused != nil {
		f.unused(turns)
	}
}

// finish ends the background request, waits for its goroutine, and returns the request.
func (f *prefetcher) finish() *earlyRequest {
	r := f.request
	r.stop()
	<-r.done
	f.request = nil
	return r
}

// result returns the result of a planned fold. It waits for the background request if there is one, and otherwise asks
// the policy for the notes.
func (f *prefetcher) result(ctx context.Context, p *plan, a *Agent, branch string) (contexts.Result, error) {
	if f != nil && f.request != nil && f.request.plan == p {
		f.request.wait(ctx)
		if r := f.finish(); r.answered {
			return r.result, r.err
		}
		// A failed background request is sent again, because the server may have been down only while
		// nobody needed the notes.
	}
	return p.ask(ctx, a, branch)
}

// wait blocks until the background request has ended, or ctx has.
func (r *earlyRequest) wait(ctx context.Context) {
	select {
	case <-r.done:
		return
	default:
	}
	// The rollout gives up its room in the server's KV cache while it waits. The request for the notes may be waiting
	// for exactly that room.
	if held := kvslot.Take(ctx); held != nil {
		held.End()
	}
	defer account.Begin(ctx, account.Request).End()
	select {
	case <-r.done:
	case <-ctx.Done():
	}
}
