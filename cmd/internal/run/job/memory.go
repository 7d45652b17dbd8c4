package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/order"
	"focus/cmd/internal/run/starts"
	"focus/dataset"
	"focus/rollout"
)

// maxDeferred is the most picks that wait for an earlier group of their task while later picks begin.
const maxDeferred = 1024

// memoryFeed is a feed that leaves tasks with zero variance out of some epochs, moves the starts of tasks,
// and keeps the states of their credit.
// It decides on a pick only after the last group of its task was written, so the run does not depend on timing.
// Nothing else is stored: a resumed run learns the same from its rows.
type memoryFeed struct {
	*feed
	rested *atomic.Int64
	// before has the outcomes from before the run was resumed.
	before   map[rollout.TreeID]Outcome
	deferred []order.Pick
	ended    chan struct{}

	mu      sync.Mutex
	memory  *order.Memory
	starts  starts.Known
	playing map[rollout.TaskID]visit
	// inFlight has the tasks that play. handedBack has those whose group was left for a resumed run. Their
	// later epochs depend on that group, so they are left for the resumed run too.
	inFlight, handedBack map[order.Place]bool
	// unscored has the tasks that got no reward in any epoch so far.
	unscored map[order.Place]bool
	credits  map[order.Place]string
}

// visit is a pick that is played.
type visit struct {
	order.Pick
	start starts.Visit
}

// withMemory returns the feed with the memory of the run's tasks, if the job has one.
func (r *running) withMemory(ctx context.Context, f *feed) (engine.Feed, error) {
	if !slices.ContainsFunc(f.order.Sources(), remembered) {
		return f, nil
	}
	run, err := dataset.Read(r.Out)
	if err != nil {
		return nil, err
	}
	r.memory = &memoryFeed{
		feed:       f,
		rested:     &r.rested,
		before:     map[rollout.TreeID]Outcome{},
		ended:      make(chan struct{}, 1),
		memory:     f.order.Memory(),
		starts:     starts.Known{}.Clone(),
		playing:    map[rollout.TaskID]visit{},
		inFlight:   map[order.Place]bool{},
		handedBack: map[order.Place]bool{},
		credits:    map[order.Place]string{},
		unscored:   map[order.Place]bool{},
	}
	var last *dataset.Sample
	for s, err := range run.Samples() {
		if err != nil {
			return nil, fmt.Errorf("read which tasks had zero variance: %w", err)
		}
		select {
		case <-ctx.Done():
			return &listFeed{}, nil
		case <-r.Stop:
			return &listFeed{}, nil
		default:
		}
		if last != nil && last.TreeID != s.TreeID {
			r.memory.complete(last)
		}
		r.memory.before[s.TreeID] = withRow(r.memory.before[s.TreeID], s, r.live.Sources.startOf(s.Info.Task.Source))
		last = s
	}
	return r.memory, nil
}

// complete says that a stored group has no row after this one.
func (m *memoryFeed) complete(last *dataset.Sample) {
	o := m.before[last.TreeID]
	o.Start = o.Start.Complete(m.sources.startOf(last.Info.Task.Source))
	m.before[last.TreeID] = o
}

// remembered reports whether a pick of a source depends on the earlier groups of its task.
func remembered(s order.Source) bool { return s.MaxRest > 0 || s.Starts || s.Credits }

// Outcome is what a group says about its task.
type Outcome struct {
	order.Outcome
	Start starts.Result
	// CreditState is empty if the group has left it as it was.
	CreditState string
}

// Learn moves the start of the task, and returns the outcome for the order. Equal rewards are no reason
// to rest for a task whose start has moved.
func (o Outcome) Learn(v starts.Visit) order.Outcome {
	moved := v.Learn(o.Start)
	return order.Outcome{Scored: o.Scored, Flat: o.Flat && !moved}
}

// OutcomeOf reads the rows of a group.
func (ss Sources) OutcomeOf(g engine.Group) (o Outcome) {
	start := ss.startOf(g.Task.Source)
	for _, s := range g.Rows.Samples {
		o = withRow(o, s, start)
	}
	return o
}

func withRow(o Outcome, s *dataset.Sample, start starts.Config) Outcome {
	o.Start = o.Start.With(s, start)
	o.CreditState = cmp.Or(o.CreditState, s.Info.CreditState)
	// A rollout with a fold has several rows, and counts once. Probes and rollouts that the credit
	// leaves out are not trained, so they do not show whether the task teaches anything.
	trained := s.Kind != dataset.KindProbe && s.Info.Invalid != dataset.InvalidOverlong && s.Info.Invalid != dataset.InvalidMasked
	if s.IsLastRow && s.RolloutReward() != nil && trained {
		o.Scored++
		o.Flat = s.Info.ZeroSpread
	}
	return o
}

func (m *memoryFeed) Next(ctx context.Context) (rollout.Task, error) {
	for ctx.Err() == nil {
		p, ok := m.pick()
		switch {
		case ok:
			if t, playable, err := m.begin(ctx, p); playable || err != nil {
				return t, err
			}
		case len(m.deferred) == 0:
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

// pick returns the first pick whose task neither plays nor rests.
func (m *memoryFeed) pick() (order.Pick, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := 0; i < maxDeferred && (i < len(m.deferred) || m.left > 0); {
		if i == len(m.deferred) {
			m.deferred = append(m.deferred, m.order.Next())
			m.left--
		}
		p := m.deferred[i]
		// The group of epoch 1 decides whether the task is played in epoch 2, so that pick waits and others pass it.
		if m.inFlight[p.Place()] {
			i++
			continue
		}
		m.deferred = slices.Delete(m.deferred, i, i+1)
		switch {
		case m.handedBack[p.Place()]: // a resumed run plays it, after the group that it depends on
		case m.memory.Rests(p):
			m.rested.Add(1)
		default:
			return p, true
		}
	}
	return order.Pick{}, false
}

// begin returns the task of a pick. If its group is written already, the memory learns from that.
func (m *memoryFeed) begin(ctx context.Context, p order.Pick) (t rollout.Task, playable bool, err error) {
	t, playable, err = m.task(ctx, p)
	m.mu.Lock()
	defer m.mu.Unlock()
	plan := m.sources[p.Source].Plan
	v := visit{p, m.starts.Begin(&t, plan.Config.Tasks.Start)}
	switch {
	case !playable:
		// A resumed run learns from the stored group, and so makes the same picks as a run that was never stopped.
		m.learn(v, m.before[plan.seed().Tree(t)])
	case remembered(m.order.Sources()[p.Source]):
		m.playing[t.Key()] = v
		m.inFlight[p.Place()] = true
	}
	return t, playable, err
}

// learn takes the outcome of a pick, under the lock.
func (m *memoryFeed) learn(p visit, o Outcome) {
	m.memory.Learn(p.Pick, o.Learn(p.start))
	if o.CreditState != "" {
		m.credits[p.Place()] = o.CreditState
	}
	if o.Scored > 0 {
		delete(m.unscored, p.Place())
	} else if p.Epoch == 0 {
		m.unscored[p.Place()] = true
	}
}

// neverScored reports whether a task that plays has got no reward in any earlier epoch. Such a task is never
// left out, and the others overtake it while its group is held back. So its epochs come in a row, and the
// engine must not take their failures for an outage.
func (m *memoryFeed) neverScored(t rollout.Task) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, ok := m.playing[t.Key()]
	return ok && m.unscored[p.Place()]
}

// creditState is [engine.Config.CreditState].
func (m *memoryFeed) creditState(t rollout.Task) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.credits[m.playing[t.Key()].Place()]
}

// wrote learns from a group before it is durable. Groups become durable in the order in which they are
// written, so none survives a crash without those that it depends on.
func (m *memoryFeed) wrote(g engine.Group) {
	m.finish(g.Task.Key(), func(p visit) { m.learn(p, m.sources.OutcomeOf(g)) })
}

func (m *memoryFeed) Done(key rollout.TaskID, err error) {
	if err != nil {
		m.finish(key, func(p visit) { m.handedBack[p.Place()] = true })
	}
}

// finish calls note under the lock if the task plays, and wakes Next.
func (m *memoryFeed) finish(key rollout.TaskID, note func(visit)) {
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
