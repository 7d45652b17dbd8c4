package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

// shownFor is how long a worker that is gone keeps its line.
const shownFor = time.Hour

// greet answers with the build of the owner. A worker with another one is shown as refused.
func (o *Owner) greet(_ context.Context, h hello) (string, error) {
	if err := sameBuild(h.Build, build()); err != nil {
		o.change(func() { o.noteStatus(o.join(h, time.Now()), status{State: stateRefused, Reason: err.Error()}) })
	}
	return build(), nil
}

// admit returns a [welcome], or nil if the worker has to wait.
func (o *Owner) admit(ctx context.Context, h hello) (*queue.Parcel, error) {
	w := o.enrol(h)
	if w == nil {
		return nil, nil
	}
	p, err := o.queue.Pack(ctx, *w)
	return &p, err
}

// enrol makes a worker a member. It returns nil if there is no job for it yet.
func (o *Owner) enrol(h hello) (w *welcome) {
	o.change(func() {
		if len(o.ahead) > 0 {
			w = o.ahead[0].enrol(h)
			return
		}
		// In a pause a new worker could not probe the servers.
		if o.play == nil || o.orders.Over || o.orders.Paused {
			return
		}
		// Two owners on one queue both get each call. With this name, only one of them knows the member.
		h.Member += o.name
		o.join(h, time.Now())
		w = new(o.play.welcome)
		w.Member = h.Member
		w.Before = withoutRewards(o.play.Adviser.Count.Tally())
		w.Orders = o.orders
		w.Orders.Version = o.job.Model.Policy.Version()
		if w.Orders.Trained != nil {
			// A server may have got the weights since the last update was announced.
			w.Orders.Trained = cmp.Or(trainedOf(o.job.Model.Can.Control()), w.Orders.Trained)
		} else {
			w.Lineage = new(o.job.Model.Can.Control().Lineage())
		}
	})
	return w
}

// withoutRewards hides that the rewards have worked on other machines. A worker on which one always
// raises an error then gives up, also with on_error: zero.
func withoutRewards(t tally.Tally) tally.Tally {
	t.Rewards = nil
	for _, source := range t.Sources {
		source.Rewards = nil
	}
	return t
}

// answer takes the report of a worker and returns its orders.
func (o *Owner) answer(_ context.Context, s status) (out orders, _ error) {
	o.change(func() {
		m := o.members[s.Member]
		// An unknown worker belongs to an earlier coordinator, and joins anew. A lost worker may come back.
		if m == nil || !m.live() && m.State != stateLost {
			out.Over = true
			return
		}
		o.noteStatus(m, s)
		if m.missedPause {
			out.Over, out.Void = true, true
			return
		}
		out = o.orders
		out.Share = shareOf(m, o.live())
	})
	return out, nil
}

// noteStatus takes in a status. The job gives up with its last worker. The caller holds the lock.
func (o *Owner) noteStatus(m *member, s status) {
	o.update(m, s, time.Now())
	o.opened = o.opened || s.State == stateUp
	o.showNotices(s.Notices)
	o.takeWarnings(s.Warnings)
	for _, at := range s.Moments {
		if !o.orders.Over && o.play.Adviser.Sample != nil {
			o.play.Adviser.Sample(at.Moment, at.For)
		}
	}
	if s.Broken != nil && o.play != nil {
		s.Broken.Task += " on worker " + m.worker.Name
		o.play.err = cmp.Or(o.play.err, error(s.Broken))
	}
	if s.Reason == "" {
		return
	}
	text := fmt.Sprintf("worker %s takes no tasks: %s", m.worker.Name, s.Reason)
	o.warn(notice.WorkerFailed, text)
	// On one machine, this check would have refused the job. If some worker has passed the check, the fault lies with
	// the worker that has failed it.
	if s.Unchecked && !o.opened && len(o.live()) == 0 {
		o.play.err = cmp.Or(o.play.err, job.Refused(fmt.Errorf("worker %s: %s", m.worker.Name, s.Reason)))
	}
	// The next worker would stop at the same picture.
	if s.NoPictures && s.State == stateFailed && o.play != nil {
		o.play.err = cmp.Or(o.play.err, job.Refused(fmt.Errorf("worker %s: %s", m.worker.Name, s.Reason)))
	}
	// After a refused worker the main job waits for a better one. An evaluation has only the workers of the main job.
	fatal := s.State == stateFailed || o.main != nil
	if fatal && len(o.live()) == 0 && o.play != nil {
		err := gaveUp(s.Verdict, "worker", text)
		err.Mixed = s.Mixed
		o.play.err = cmp.Or(o.play.err, error(err))
	}
}

func gaveUp(v blame.Verdict, cause, detail string) *engine.GaveUpError {
	last := &failure{Cause: cause, Detail: detail, Verdict: v}
	return &engine.GaveUpError{Last: last.restored()}
}

// warn gives a warning of the job once.
func (o *Owner) warn(code notice.Code, text string) { o.job.Plan.Warnings.WarnEach(code, text) }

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
		line := *m.worker
		line.State = m.State
		line.Reason = m.Reason
		line.Tasks = m.tasks
		if m.live() {
			line.InFlight = m.Progress.InFlight
		}
		if time.Since(m.lastReport) < shownFor {
			p.Workers = append(p.Workers, line)
		}
	}
}
