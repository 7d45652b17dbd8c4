package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"focus/cmd/internal/cluster/queue"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/fault/throttle"
	"focus/rollout"
)

// rowCheck asks a worker to check rows. Its parcel has the tasks. The check can take longer than a call may,
// so the worker answers with a call of its own.
type rowCheck struct {
	ID    string
	Tasks queue.Parcel
}

// rowVerdict answers a [rowCheck].
type rowVerdict struct {
	ID string
	// Refusal is empty if the rows are good. Outage says that the worker is its cause, and no row.
	Refusal string
	Outage  bool
}

// callCheck is the only call that a worker serves.
func callCheck(member string) queue.Call[rowCheck, none] {
	return queue.Call[rowCheck, none]("check-" + member)
}

// CheckRows implements [job.Workers].
func (o *Owner) CheckRows(ctx context.Context, tasks []rollout.Task) error {
	for _, t := range tasks {
		if err := o.storePictures(t); err != nil {
			return blame.Mark(blame.Outage, err)
		}
	}
	// failed has the workers that have had an outage in this check.
	failed := map[*member]bool{}
	var outage error
	for {
		var m *member
		var id string
		var ended error
		err := o.await(ctx, func() bool {
			id, m = o.leastBusy(failed)
			ended = o.ended()
			return m != nil || ended != nil || outage != nil
		})
		if err := cmp.Or(err, ended); err != nil {
			return blame.Mark(blame.Outage, err) // the rows may be good, so they must not be skipped
		}
		if m == nil {
			return outage
		}
		v := o.askToCheck(ctx, id, m, tasks)
		switch {
		case v == nil:
			sleep(ctx, eagerReport, nil) // the worker has gone, and the ledger may not know yet
		case v.Outage:
			failed[m] = true
			outage = blame.Mark(blame.Outage, fmt.Errorf("worker %s: %s", m.worker.Name, v.Refusal))
		case v.Refusal != "":
			return errors.New(v.Refusal)
		default:
			return nil
		}
	}
}

// ended returns why no worker will answer any more, or nil. The caller holds the lock.
func (o *Owner) ended() error {
	switch {
	case o.play != nil && o.play.err != nil:
		return o.play.err
	case o.orders.Over:
		return errors.New("the job has ended")
	}
	return nil
}

// leastBusy returns the member with the fewest tasks that has opened the job, or nil.
func (l *ledger) leastBusy(except map[*member]bool) (id string, best *member) {
	for name, m := range l.members {
		if m.State == stateUp && !except[m] && (best == nil || m.tasks < best.tasks) {
			id, best = name, m
		}
	}
	return id, best
}

// askToCheck returns the verdict of one worker, or nil if that has not answered.
func (o *Owner) askToCheck(ctx context.Context, id string, m *member, tasks []rollout.Task) (v *rowVerdict) {
	parcel, err := o.queue.Pack(ctx, tasks)
	if err != nil {
		return nil
	}
	defer o.queue.Drop(ctx, parcel)
	c := rowCheck{ID: rand.Text(), Tasks: parcel}
	o.change(func() { o.verdicts[c.ID] = nil })
	defer o.change(func() { delete(o.verdicts, c.ID) })
	if _, err := callCheck(id).Ask(ctx, o.queue, c); err != nil {
		return nil
	}
	_ = o.await(ctx, func() bool { // the caller sees the end of ctx
		v = o.verdicts[c.ID]
		return v != nil || m.State != stateUp || o.ended() != nil
	})
	return v
}

// noteVerdict takes the answer to a check, unless nobody waits for it.
func (o *Owner) noteVerdict(_ context.Context, v rowVerdict) (none, error) {
	o.change(func() {
		if _, waits := o.verdicts[v.ID]; waits {
			o.verdicts[v.ID] = &v
		}
	})
	return none{}, nil
}

// serveChecks checks rows for the owner until ctx ends. It calls start with each check that has come.
func (s *session) serveChecks(ctx context.Context, j *workerJob, start func(func())) error {
	ctx = j.Plan.Hiding(ctx)
	type request struct {
		id    string
		tasks []rollout.Task
	}
	var waiting []request
	start(func() {
		var next request
		take := func() bool {
			if len(waiting) == 0 {
				return false
			}
			next = waiting[0]
			waiting = slices.Delete(waiting, 0, 1)
			return true
		}
		for s.await(ctx, take) == nil {
			s.checkRows(ctx, j, next.id, next.tasks)
		}
	})
	return callCheck(s.id).Serve(ctx, s.queue, func(ctx context.Context, c rowCheck) (none, error) {
		r := request{id: c.ID}
		if err := s.queue.Unpack(ctx, c.Tasks, &r.tasks); err != nil {
			return none{}, err
		}
		s.change(func() { waiting = append(waiting, r) })
		return none{}, nil
	})
}

func (s *session) checkRows(ctx context.Context, j *workerJob, id string, tasks []rollout.Task) {
	v := rowVerdict{ID: id}
	for _, t := range tasks {
		if err := s.attachPictures(ctx, t); err != nil {
			s.end(err)
			return
		}
	}
	// The check runs outside of the engine, so it can wait for a short host, but cannot hold rollouts back.
	var lane throttle.Lane
	if err := lane.Do(throttle.With(ctx, nil), func(context.Context) error { return j.Sources.Scorable(tasks) }); err != nil {
		v.Refusal = secret.Of(ctx).Scrub(err.Error())
		v.Outage = blame.Of(err) == blame.Outage || blame.Of(err) == blame.Gone || blame.ShortageIn(err) != nil
	}
	// The signal that ends the session may have killed the sandbox too. So nothing is sent after the end.
	err := s.retry(ctx, func() error {
		_, err := callChecked.Ask(ctx, s.queue, v)
		return err
	})
	if err != nil {
		s.end(err)
	}
}
