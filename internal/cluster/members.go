package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"focus/internal/cluster/queue"
	"focus/internal/engine"
	"focus/internal/rundir"
	"focus/rollout"
)

// shownFor is how long a worker that is gone keeps its line.
const shownFor = time.Hour

func (o *Owner) greet(_ context.Context, h hello) (string, error) {
	if err := sameBuild(h.Build, build()); err != nil {
		o.change(func() { o.note(o.join(h, time.Now()), status{State: stateRefused, Reason: err.Error()}) })
	}
	return build(), nil
}

// admit returns a [welcome], or nil if the worker has to wait. In a pause it could not probe the servers.
func (o *Owner) admit(ctx context.Context, h hello) (*queue.Parcel, error) {
	var w *welcome
	o.change(func() {
		if o.play != nil && !o.orders.Over && !o.orders.Paused {
			o.join(h, time.Now())
			w = new(o.play.welcome)
			w.Before, w.Orders = o.play.Count.Tally(), o.orders
			w.Orders.Version = o.job.Policy.Version()
		}
	})
	if w == nil {
		return nil, nil
	}
	p, err := o.queue.Pack(ctx, *w)
	return &p, err
}

func (o *Owner) answer(_ context.Context, s status) (out orders, _ error) {
	o.change(func() {
		m := o.members[s.Member]
		if m == nil || !m.live() && m.State != stateLost {
			out.Over = true
			return
		}
		o.note(m, s)
		if m.void {
			out.Over, out.Void = true, true
			return
		}
		out = o.orders
		out.Share = o.limit.share(m, o.live(), time.Now())
	})
	return out, nil
}

// note takes in a status. The job gives up with its last worker. The caller holds the lock.
func (o *Owner) note(m *member, s status) {
	o.hear(m, s, time.Now())
	for _, text := range s.Warnings {
		o.warn(text)
	}
	for _, at := range s.Moments {
		if !o.orders.Over && o.play.Sample != nil {
			o.play.Sample(at.Moment, at.For)
		}
	}
	if s.Reason == "" {
		return
	}
	text := fmt.Sprintf("worker %s takes no tasks: %s", m.line.Name, s.Reason)
	if o.warn(text); len(o.live()) == 0 && (s.State == stateFailed || o.main != nil) && o.play != nil {
		o.play.err = cmp.Or(o.play.err, gaveUp("worker", text))
	}
}

func gaveUp(cause, detail string) error {
	return &engine.GaveUpError{Last: &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause, Detail: detail}}
}

// warn gives a warning once. The caller holds the lock.
func (o *Owner) warn(text string) {
	if !o.warned[text] {
		o.warned[text], o.warnings = true, append(o.warnings, text)
	}
}

// Warnings implements [job.Workers].
func (o *Owner) Warnings() (news []string) {
	o.change(func() { news, o.warnings = o.warnings, nil })
	return news
}

// Progress implements [job.Workers].
func (o *Owner) Progress(p *rundir.Progress) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range o.members {
		addCounts(p, &m.Progress)
		if m.live() {
			addLoad(p, &m.Progress)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.newest)) {
		m := o.newest[name]
		line := *m.line
		if line.State, line.Reason, line.Tasks = m.State, m.Reason, m.tasks; m.live() {
			line.InFlight = m.Progress.InFlight
		}
		if time.Since(m.heard) < shownFor {
			p.Workers = append(p.Workers, line)
		}
	}
}
