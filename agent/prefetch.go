package agent

import (
	"context"
	"errors"

	contexts "focus/context"
	"focus/internal/account"
	"focus/internal/kvslot"
	"focus/rollout"
)

// prefetcher sends the request of a plan while its rollout goes on. It belongs to one call of Run or Play, which must
// cancel it before it returns. A nil prefetcher sends the request when the result is needed.
type prefetcher struct {
	// ctx is that of the owner.
	ctx context.Context
	// request is nil unless one was sent and is still wanted.
	request *earlyRequest
}

// earlyRequest is a call of a plan's Ask in a goroutine of its own.
type earlyRequest struct {
	plan *plan
	stop context.CancelFunc
	// done is closed when the goroutine has ended. Only then may the other fields be read.
	done chan struct{}
	// answered says that the policy has replied, and result and err are what Ask has made of that.
	answered bool
	result   contexts.Result
	err      error
}

// withPrefetch returns the agent for one call of Run or Play.
//
//go:noinline
func (a *Agent) withPrefetch(ctx context.Context) *Agent {
	if !a.manager.plans {
		return a
	}
	out := new(*a)
	out.prefetch = &prefetcher{ctx: ctx}
	return out
}

// reachesFolds reports whether an expansion can be expected to play until its next fold. One that pauses after a
// few turns would only cancel its request.
func (a *Agent) reachesFolds(e *Expansion) bool {
	_, sparse := a.cfg.BranchPoints.(rollout.SparseCheckpoints)
	return sparse || e.Decisions <= 0
}

// follow makes the running request that of the step's plan.
func (f *prefetcher) follow(st *step) {
	p := planOf(st.state)
	if f == nil || f.request != nil && f.request.plan == p {
		return
	}
	f.cancel()
	if p == nil {
		return
	}
	// The rollout does not wait for this request, so its time must not count for the rollout.
	ctx, stop := context.WithCancel(account.With(f.ctx, nil))
	f.request = &earlyRequest{plan: p, stop: stop, done: make(chan struct{})}
	go f.request.run(ctx, p.compactionFor(st.agent, st.state.Branch))
}

func (r *earlyRequest) run(ctx context.Context, c *contexts.Compaction) {
	defer close(r.done)
	// A panic counts as no answer. If the notes are needed, it happens again in the goroutine of the rollout.
	defer func() { _ = recover() }()
	ctx, held := kvslot.Apart(ctx)
	defer held.End()
	r.result, r.err = r.plan.Ask(ctx, *c)
	_, unusable := errors.AsType[*contexts.IncompleteError](r.err)
	r.answered = r.err == nil || unusable
}

// cancel ends the request, if there is one, and waits for its goroutine.
func (f *prefetcher) cancel() {
	if f == nil || f.request == nil {
		return
	}
	f.request.stop()
	<-f.request.done
	f.request = nil
}

// result returns what the Ask of p returns for c.
func (f *prefetcher) result(ctx context.Context, p *plan, c *contexts.Compaction) (contexts.Result, error) {
	if f != nil && f.request != nil && f.request.plan == p {
		r := f.request
		r.wait(ctx)
		f.cancel()
		if r.answered {
			return r.result, r.err
		}
		// The server may have been down only then. A failure counts only if the request is needed when it is sent.
	}
	return p.Ask(ctx, *c)
}

// wait returns when the request or ctx has ended.
func (r *earlyRequest) wait(ctx context.Context) {
	select {
	case <-r.done:
		return
	default:
	}
	// The request may be waiting for the very room in a server's cache that the old conversation holds.
	if held := kvslot.Take(ctx); held != nil {
		held.End()
	}
	defer account.Begin(ctx, account.Request).End()
	select {
	case <-r.done:
	case <-ctx.Done():
	}
}
