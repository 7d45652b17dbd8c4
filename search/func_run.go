package search

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"sync/atomic"
)

// FuncRun is the [Waiter] that runs a [Func] for one tree. [Search.Plan] and [Search.Close] call it, so most programs
// need it only for [Rounds.ReadOutcomes]. It is not safe for concurrent use.
type FuncRun struct {
	*Rounds
	f   Func
	can Abilities
	// fits reports whether the budget has room for a cost, and charge takes it from the budget.
	fits   func(Cost) bool
	charge func(Cost)

	// nodes has each node that the search's function has been given, so that a node keeps one address.
	nodes map[NodeID]*FuncNode
	// calls has each call of the tree for which the function has waited. unserved is the last of these calls if its
	// work is not done yet.
	calls    []*call
	unserved *call
	// running is the suspended function while it waits in a call of its tree, and nil otherwise.
	running *coroutine
	// refusal is the first error after which the function must not go on. Any goroutine of the function can set it.
	refusal atomic.Pointer[error]

	leftBehind  []*Node
	answer      NodeID
	hasReturned bool
}

// call is a call of a [FuncTree] method, such as Expand or Ask, that waits for work by the caller of Plan.
type call struct {
	// request has the arguments of the call. If the function runs again, they show whether it makes the same call.
	request any
	serve   func(context.Context) (answer any, err error)
	answer  any
}

// coroutine is one execution of [Func].Run, which is suspended whenever it waits for an answer.
type coroutine struct {
	tree *FuncTree
	// resume lets the function run on, and reports whether it waits again. If not, it has ended, with its error in err.
	resume func() (struct{}, bool)
	stop   func()
	cancel context.CancelFunc
	err    error
}

var errDiverged = errors.New("the search had to run again, and has decided otherwise")

// UseBudget gives the search's function access to the budget, for its questions and scores. [New] calls it.
func (r *FuncRun) UseBudget(fits func(Cost) bool, charge func(Cost)) {
	r.fits = fits
	r.charge = charge
}

// Plan lets the function run to its next call that waits, and returns the number of expansions of that call. Call
// [Search.Resume] after it. After an error, call Plan again or give the tree up.
func (r *FuncRun) Plan(ctx context.Context, can Abilities) (expansions int, err error) {
	r.can = can
	r.leftBehind = nil
	if paths := r.TakePaths(); paths != nil {
		r.calls[len(r.calls)-1].answer = paths
	}
	err = errors.Join(r.refused(), ctx.Err())
	if err == nil && r.unserved == nil && r.Waits() {
		err = r.advance(ctx)
	}
	if err == nil && r.unserved != nil {
		err = r.serve(ctx)
	}
	if refusal := r.refused(); refusal != nil {
		r.abandon()
		return 0, refusal
	}
	if err != nil {
		return 0, err
	}
	return r.Begin(can.MaxTurns), nil
}

// advance runs the search's function until it waits in a new call of its tree, or has ended.
func (r *FuncRun) advance(ctx context.Context) error {
	if r.running == nil {
		r.running = r.start(ctx)
	}
	co := r.running
	keepAlive := context.AfterFunc(ctx, co.cancel)
	_, waits := co.resume()
	// A function that was cancelled is abandoned. It may have made other choices because of the cancellation, even if
	// it returns no error.
	if !keepAlive() || ctx.Err() != nil {
		r.abandon()
		return ctx.Err()
	}
	if waits {
		return nil
	}
	r.abandon()
	if co.err != nil || r.refused() != nil {
		return co.err
	}
	return r.takeResult(co.tree)
}

// start prepares an execution of the search's function. The function's context outlives ctx, which may
// last for only one round.
func (r *FuncRun) start(ctx context.Context) *coroutine {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	t := &FuncTree{Root: r.nodeAt(Root), Task: r.view.tree.Task, Rand: r.view.Rand("func"), run: r}
	co := &coroutine{tree: t, cancel: cancel}
	co.resume, co.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if p := recover(); p != nil {
				co.err = fmt.Errorf("the search has panicked: %v\n%s", p, debug.Stack())
			}
		}()
		t.yield = yield
		defer t.close()
		co.err = r.run(ctx, t)
	})
	return co
}

// run calls the search's function, with its memory if the caller of Plan keeps one.
func (r *FuncRun) run(ctx context.Context, t *FuncTree) error {
	switch {
	case r.can.Remember != nil:
		return r.can.Remember(t, func() error { return r.f.Run(ctx, t) })
	case r.f.UsesState || r.f.UsesShared:
		return r.refuse(misusef("UsesState and UsesShared need a memory of earlier groups, so use cmd.Job"))
	}
	return r.f.Run(ctx, t)
}

// takeResult ends the search of a function that has returned without an error.
func (r *FuncRun) takeResult(t *FuncTree) error {
	switch {
	case t.calls < len(r.calls):
		return r.refuse(errDiverged)
	case r.view.tree.Len() == 1:
		return r.refuse(misusef("the search has played nothing: begin with Expand from the root"))
	case t.Answer != nil && t.Answer.run != r:
		return r.refuse(misusef("Answer is a node of another task: keep nodes in local variables"))
	case t.Answer != nil:
		r.answer = t.Answer.ID
	}
	r.hasReturned = true
	r.End()
	return nil
}

// serve does the work for the call in which the search's function waits. If that fails, the function goes on waiting,
// so it never sees an outage.
func (r *FuncRun) serve(ctx context.Context) error {
	answer, err := r.unserved.serve(ctx)
	if errors.Is(err, ErrEnded) {
		r.Close()
		return nil
	}
	if err != nil {
		return err
	}
	r.unserved.answer = answer
	r.unserved = nil
	return nil
}

// abandon ends the current execution of the search's function, and forgets a call that has no answer. The next Plan
// runs the function from its start.
func (r *FuncRun) abandon() {
	if r.unserved != nil {
		r.calls = r.calls[:len(r.calls)-1]
		r.unserved = nil
	}
	if co := r.running; co != nil {
		r.running = nil
		co.cancel()
		co.stop()
	}
}

// refuse makes the search fail with an error, even if its function ignores that error. It returns the
// first error that was refused.
func (r *FuncRun) refuse(err error) error {
	r.refusal.CompareAndSwap(nil, &err)
	return r.refused()
}

func (r *FuncRun) refused() error {
	if err := r.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// Close ends the search. If the function still waits, it gets [ErrEnded], and Close returns after it. Close can be
// called twice.
func (r *FuncRun) Close() {
	r.End()
	r.abandon()
}

// Diverged reports whether the search's function has run again after an error, and has made other calls than before.
// Only a new tree helps then.
func (r *FuncRun) Diverged() bool { return errors.Is(r.refused(), errDiverged) }

// Returned reports whether the search's function has run to its end. It has not if a budget has ended the search.
func (r *FuncRun) Returned() bool { return r.hasReturned }

// Answer returns the node that the search's function has chosen as its result in [FuncTree].Answer, or else the root.
func (r *FuncRun) Answer() NodeID { return r.answer }

// LeftBehind returns the nodes that the function has released in the last call of Plan. Their sessions can be closed.
func (r *FuncRun) LeftBehind() []*Node { return r.leftBehind }

func (r *FuncRun) nodeAt(id NodeID) *FuncNode {
	if r.nodes[id] == nil {
		n := r.view.tree.Node(id)
		r.nodes[id] = &FuncNode{ID: id, Parent: r.nodes[n.Parent], node: n, run: r}
	}
	return r.nodes[id]
}
