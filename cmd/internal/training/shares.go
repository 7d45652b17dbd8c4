package training

import (
	"math"
	"slices"

	"focus/cmd/internal/job/order"
)

// supply has the tasks that are not admitted, and knows which source has each place of the coming batches.
type supply struct {
	// order gives up to planned tasks, and has given position of them.
	order             *order.Order
	position, planned int
	// requeued has the tasks whose groups were stale or lost. They come before the next tasks of the order.
	requeued []pendingTask
	memory   *memory
	// limits has the most tasks that the order gives of each source.
	limits []int
	// served counts the places of each source in the batches so far.
	served []int
	// weighted says that no source takes the place of one that has no task left.
	weighted bool
}

// newSupply returns the tasks of an order.
func newSupply(o *order.Order, planned int, ending ending) supply {
	sources := o.Sources()
	s := supply{order: o, planned: planned, served: make([]int, len(sources)), weighted: sources[0].Weight > 0}
	s.limits = slices.Repeat([]int{math.MaxInt}, len(sources))
	if ending == afterEpochs {
		s.planned = 0
		for i, from := range sources {
			s.limits[i] = from.Rows * from.Epochs
			s.planned += s.limits[i]
		}
	}
	return s
}

// ending says when a job has no task left.
type ending int

const (
	// afterPlanned is after the planned number of tasks, of whichever sources.
	afterPlanned ending = iota
	// afterEpochs lets each source use all its epochs, to replace the groups that are dropped.
	afterEpochs
)

// next returns the next task of a source. first says that it was not admitted before.
func (s *supply) next(source int) (t pendingTask, first, ok bool) {
	if i := slices.IndexFunc(s.requeued, func(t pendingTask) bool { return t.Source == source }); i >= 0 {
		t = s.requeued[i]
		s.requeued = slices.Delete(s.requeued, i, i+1)
		return t, false, true
	}
	for s.position < s.planned && s.order.Given()[source] < s.limits[source] {
		s.position++
		if p := s.order.NextOf(source); !s.memory.leavesOut(p) {
			return pendingTask{Pick: p}, true, true
		}
	}
	return pendingTask{}, false, false
}

// places returns the source of each of the next n places, or of as many as can be filled, and what served is
// after them. admitted are the groups that are not delivered.
func (s *supply) places(n int, admitted []*group) (sources, served []int) {
	begun := s.count(admitted)
	given := s.order.Given()
	fresh := s.planned - s.position
	for _, t := range s.requeued {
		begun[t.Source]++
	}
	served = slices.Clone(s.served)
	n = min(n, len(admitted)+len(s.requeued)+fresh)
	for len(sources) < n {
		i := s.order.Due(served)
		switch {
		case begun[i] > 0:
			// A task that was admitted or requeued has the place, before a new one is counted for it.
			begun[i]--
			sources = append(sources, i)
		case fresh > 0 && given[i] < s.limits[i]:
			fresh--
			given[i]++
			sources = append(sources, i)
		case s.weighted:
			// The user has asked for shares, such as 3 to 1. They cannot be kept without this source.
			return sources, served
		}
		// A source without a task also counts its turn, or it would be due for ever.
		served[i]++
	}
	return sources, served
}

// count returns the number of groups of each source.
func (s *supply) count(groups []*group) []int {
	counts := make([]int, len(s.served))
	for _, g := range groups {
		counts[g.Source]++
	}
	return counts
}

// giveBack takes back the tasks of a batch that was lost, with their places.
func (s *supply) giveBack(pending []pendingTask) {
	for _, t := range pending {
		s.requeued = append(s.requeued, t)
		s.served[t.Source]--
	}
}
