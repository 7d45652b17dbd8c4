package search

// Waiter is a [Selector] that needs slow work between its rounds, such as the answer of another program. The caller
// does that work and then calls [Search.Resume], so Next never has to wait.
type Waiter interface {
	Selector
	// Waits reports whether more picks can follow, after all earlier ones have their results.
	Waits() bool
}

// WaitFor tells the search that the selector which is being opened waits. Call it in [Allocator].Open, so that the
// search also knows that if a wrapper returns another selector around w.
func (v *View) WaitFor(w Waiter) { v.waiter = w }

// FuncRun returns the run that a [Func] has opened with this view, or nil.
func (v *View) FuncRun() *FuncRun { return v.run }

// findWaiter takes the waiter of the pass that has just been opened, and gives it the budget if it spends some.
func (s *Search) findWaiter() {
	s.waiter = s.view.waiter
	if own, ok := s.selector.(Waiter); ok {
		s.waiter = own
	}
	for _, w := range []Waiter{s.waiter, s.view.waiter} {
		if own, ok := w.(spender); ok {
			own.UseBudget(s.affords, s.charge)
			return
		}
	}
}

// Waiting returns the selector for which the search waits, or nil. Nothing is in flight then, so the tree
// does not change before [Search.Resume].
func (s *Search) Waiting() Waiter {
	w := s.waiter
	// If a pick waits for budget while nothing is in flight, it will never fit. The search then does not wait, because
	// no further round could be played.
	if w == nil || s.done || s.flying > 0 || s.held != nil || !w.Waits() {
		return nil
	}
	return w
}

// Resume lets a search go on after the caller has done the work that its [Waiter] needed. The pass ends if the selector
// has no new picks and does not wait again.
func (s *Search) Resume() { s.fill() }

// spender is a [Waiter] whose slow work costs tokens of the search's budget. It may check and charge the budget while
// the search waits for it.
type spender interface {
	UseBudget(fits func(Cost) bool, charge func(Cost))
}

// affords reports whether the budget has room for a cost. It checks only the limits that the cost uses, so a search
// that has all its leaves can still ask the policy to choose among them.
func (s *Search) affords(c Cost) bool {
	for _, b := range []*budget{&s.budget, &s.spent} {
		limit, used := b.limit.axes(), b.used.axes()
		for i, want := range c.axes() {
			if want > 0 && limit[i] > 0 && used[i]+want > limit[i] {
				s.short, s.need = axisNames[i], c
				return false
			}
		}
	}
	return true
}

func (s *Search) charge(c Cost) {
	s.budget.commit(Cost{}, c)
	s.spent.commit(Cost{}, c)
}
