package job

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"focus/cmd/internal/job/order"
	"focus/cmd/internal/job/starts"
	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/shared"
	"focus/rollout"
)

// maxDeferred is the largest number of tasks that may wait for the group of their previous epoch while later tasks
// begin.
const maxDeferred = 1024

// memoryFeed gives the engine its tasks, and remembers the earlier groups of each task. With that it leaves tasks with
// zero variance out of some epochs, moves the starts of a reverse curriculum, and keeps the state of each task and the
// numbers that the searches share. A group begins only after the groups that it depends on were written, so the run
// does not depend on timing. A resumed run rebuilds the memory from the outcomes of its groups.
type memoryFeed struct {
	*feed
	rested *atomic.Int64
	// before has the outcome of each group that was written before the run was resumed.
	before   map[rollout.TreeID]Outcome
	deferred []placedPick
	ended    chan struct{}
	// awaitsShared says that the next task cannot begin, because it must see the additions of a running group.
	awaitsShared atomic.Bool

	mu      sync.Mutex
	memory  *order.Memory
	starts  starts.Known
	playing map[rollout.TaskID]startedTask
	// inFlight has the tasks that are being played. handedBack has the tasks whose group was left for a resumed run.
	// The later epochs of such a task depend on that group, so they are left for the resumed run too.
	inFlight, handedBack map[order.Place]bool
	// unscored has the tasks that got no reward in any epoch so far.
	unscored map[order.Place]bool
	credits  map[order.Place]string
	// shared is nil unless the search reads the numbers that all tasks share.
	shared *shared.Lagged
}

// placedPick is a pick with its turn among the groups that share numbers. It gets that turn when the order gives it, so
// later tasks that pass it do not change what it sees.
type placedPick struct {
	order.Pick
	turn shared.Turn
}

// startedTask is one epoch of a task that is being played, with its start in the reverse curriculum.
type startedTask struct {
	placedPick
	start starts.Visit
}

// withMemory wraps a feed in a [memoryFeed] that knows the groups which the run has written. If no task of the job
// depends on its earlier groups, it returns the feed as it is.
func (r *running) withMemory(ctx context.Context, f *feed) (engine.Feed, error) {
	shares := r.live.Algorithm.SearchMemory().Shared
	if !shares && !slices.ContainsFunc(f.order.Sources(), dependsOnEarlierGroups) {
		return f, nil
	}
	before, err := r.live.Sources.storedOutcomes(r.Out, func() bool {
		select {
		case <-r.Stop:
			return true
		default:
			return ctx.Err() != nil
		}
	})
	if errors.Is(err, errStopped) {
		return &listFeed{}, nil
	}
	if err != nil {
		return nil, err
	}
	r.memory = &memoryFeed{
		feed:       f,
		rested:     &r.rested,
		before:     before,
		ended:      make(chan struct{}, 1),
		memory:     f.order.Memory(),
		starts:     starts.Known{}.Clone(),
		playing:    map[rollout.TaskID]startedTask{},
		inFlight:   map[order.Place]bool{},
		handedBack: map[order.Place]bool{},
		credits:    map[order.Place]string{},
		unscored:   map[order.Place]bool{},
	}
	if shares {
		r.memory.shared = &shared.Lagged{}
	}
	return r.memory, nil
}

// dependsOnEarlierGroups reports whether the earlier groups of a task decide if and how the source plays that task
// again.
func dependsOnEarlierGroups(s order.Source) bool { return s.MaxRest > 0 || s.Starts || s.Credits }

func (m *memoryFeed) Next(ctx context.Context) (rollout.Task, error) {
	for ctx.Err() == nil {
		p, ok, waits := m.pick()
		switch {
		case ok:
			if t, playable, err := m.begin(ctx, p); playable || err != nil {
				return t, err
			}
		case !waits:
			return rollout.Task{}, m.end()
		default:
			select {
			case <-m.ended:
			case <-ctx.Done():
			}
		}
	}
	return rollout.Task{}, ctx.Err()
}

// pick returns the next task in the order that is neither being played in an earlier epoch nor left out for zero
// variance. If there is none, waits says that the end of a group that is being played may bring one.
func (m *memoryFeed) pick() (_ placedPick, ok, waits bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := 0; i < maxDeferred && (i < len(m.deferred) || m.left > 0); {
		if i == len(m.deferred) && !m.deferNext() {
			// If nothing is being played, the missing group was handed back. All that see it are left for a resumed run.
			return placedPick{}, false, len(m.playing) > 0
		}
		p := m.deferred[i]
		// The group of epoch 1 decides whether the task is played in epoch 2. So the task waits for that group, and
		// later tasks pass it.
		if m.inFlight[p.Place()] {
			i++
			continue
		}
		m.deferred = slices.Delete(m.deferred, i, i+1)
		switch {
		case m.handedBack[p.Place()]: // a resumed run plays this epoch, after the group that it depends on
		case m.memory.Rests(p.Pick):
			m.rested.Add(1)
			m.endTurn(p, nil)
		default:
			return p, true, false
		}
	}
	return placedPick{}, false, len(m.deferred) > 0
}

// deferNext appends the next pick of the order to the deferred ones. It reports false if that pick must see the
// additions of a group that is not written yet. The caller holds mu.
func (m *memoryFeed) deferNext() bool {
	var turn shared.Turn
	if m.shared != nil {
		var ok bool
		turn, ok = m.shared.Begin()
		m.awaitsShared.Store(!ok)
		if !ok {
			return false
		}
	}
	m.deferred = append(m.deferred, placedPick{m.order.Next(), turn})
	m.left--
	return true
}

// endTurn gives later groups the additions of a pick. The caller holds mu.
func (m *memoryFeed) endTurn(p placedPick, additions []dataset.SharedAddition) {
	if m.shared != nil {
		m.shared.End(p.turn, additions)
	}
}

// begin returns the task that the order has picked, and notes that it is being played. If the group of that task is
// written already, the memory learns from the stored group instead.
func (m *memoryFeed) begin(ctx context.Context, p placedPick) (t rollout.Task, playable bool, err error) {
	t, playable, err = m.task(ctx, p.Pick)
	m.mu.Lock()
	defer m.mu.Unlock()
	plan := m.sources[p.Source].Plan
	v := startedTask{p, m.starts.Begin(&t, plan.Config.Tasks.Start)}
	switch {
	case !playable:
		// A resumed run learns from the stored group, and so picks the same tasks as a run that was never stopped.
		m.learn(v, m.before[plan.seed().Tree(t)])
	case dependsOnEarlierGroups(m.order.Sources()[p.Source]):
		m.playing[t.Key()] = v
		m.inFlight[p.Place()] = true
	case m.shared != nil:
		m.playing[t.Key()] = v
	}
	return t, playable, err
}

// learn adds the outcome of a task's group to the memory. The caller holds mu.
func (m *memoryFeed) learn(p startedTask, o Outcome) {
	m.memory.Learn(p.Pick, o.Learn(p.start))
	m.endTurn(p.placedPick, o.Additions)
	if o.CreditState != "" {
		m.credits[p.Place()] = o.CreditState
	}
	if o.Scored > 0 {
		delete(m.unscored, p.Place())
	} else if p.Epoch == 0 {
		m.unscored[p.Place()] = true
	}
}

// neverScored reports whether a task that is being played has got no reward in any earlier epoch. Such a task is never
// left out, and other tasks overtake it while its group is held back. So its epochs come one after another, and the
// engine must not take this series of failures for an outage.
func (m *memoryFeed) neverScored(t rollout.Task) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, ok := m.playing[t.Key()]
	return ok && m.unscored[p.Place()]
}

// memoryOf is [engine.Config.Memory].
func (m *memoryFeed) memoryOf(t rollout.Task) engine.Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.playing[t.Key()]
	return engine.Memory{State: m.credits[p.Place()], Shared: p.turn.Seen}
}

// wrote adds a group to the memory before the group is safely on disk. Groups reach the disk in the order in which they
// are written, so no group survives a crash without the earlier groups that it depends on.
func (m *memoryFeed) wrote(key rollout.TaskID, o Outcome) {
	m.finish(key, func(p startedTask) { m.learn(p, o) })
}

func (m *memoryFeed) Done(key rollout.TaskID, err error) {
	if err != nil {
		m.finish(key, func(p startedTask) { m.handedBack[p.Place()] = true })
	}
}

// finish ends a task that is being played: it calls note while it holds mu, and wakes Next. It ignores any other task.
func (m *memoryFeed) finish(key rollout.TaskID, note func(startedTask)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p, ok := m.playing[key]; ok {
		note(p)
		delete(m.playing, key)
		delete(m.inFlight, p.Place())
		select {
		case m.ended <- struct{}{}:
		default:
		}
	}
}
