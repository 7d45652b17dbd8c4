package cluster

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"focus/cmd/internal/cluster/queue"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// tasks is the feed and the sink of a worker's engine.
type tasks struct {
	s   *session
	job *workerJob
	// playing ends with the session, and sending a moment later.
	playing, sending context.Context
	log              *replies.Log
	taker            queue.Taker
	returning        sync.WaitGroup
	// alone says that the last task must end before another one is taken.
	alone bool
	// failedBefore is [work].Broken of the last task.
	failedBefore bool

	monitor
	tickets  map[rollout.TaskID]queue.Ticket
	extended time.Time
	// memories has [work].Memory of the tasks that play.
	memories map[rollout.TaskID]engine.Memory
	// period counts the calls of [tasks.tidy]. takenIn has the period in which each ticket was taken.
	period  int
	takenIn map[rollout.TaskID]int
}

func newTasks(playing, sending context.Context, s *session, j *workerJob) *tasks {
	return &tasks{
		s: s, job: j, playing: playing, sending: sending, log: j.Engine.Log, taker: queue.Taker{Queue: s.queue}, extended: time.Now(),
		tickets: map[rollout.TaskID]queue.Ticket{}, memories: map[rollout.TaskID]engine.Memory{}, takenIn: map[rollout.TaskID]int{},
	}
}

// Next implements [engine.Feed].
func (t *tasks) Next(ctx context.Context) (rollout.Task, error) {
	err := t.await(ctx, func() bool { return !t.alone || len(t.tickets) == 0 })
	for err == nil {
		var ticket queue.Ticket
		ticket, err = t.taker.Take(ctx)
		if err != nil {
			sleep(ctx, eagerReport, nil) // the session ends if the owner stays away
			err = ctx.Err()
			continue
		}
		key := rollout.TaskID(ticket.Key())
		playing := false
		t.change(func() {
			_, playing = t.tickets[key]
			t.tickets[key] = ticket
			if !playing {
				t.takenIn[key] = t.period
			}
		})
		if playing {
			continue // the task was offered again while it plays here, so only its ticket is new
		}
		var v verdict
		var w work
		v, w, err = t.ask(ctx, key)
		if err == nil {
			t.s.getLoggedPictures(ctx, w.Replies.Pictures())
			err = t.s.attachPictures(ctx, w.Task)
		}
		if err == nil && v.plays() {
			err = t.openSource(w)
		}
		switch {
		case err != nil:
			t.Done(key, engine.ErrDropped)
		case v == returnLater:
			t.drop(key).Return(t.s.welcome.Lease / 8)
		case v == tryElsewhere:
			t.drop(key).Return(eagerReport)
		case v == obsolete:
			t.drop(key).Finish()
		default:
			t.alone = v == playAlone
			t.failedBefore = w.Broken
			t.change(func() { t.memories[key] = w.Memory })
			t.log.Import(key, w.Replies)
			t.job.AddReadable(ctx, w.Readable)
			return w.Task, nil
		}
	}
	return rollout.Task{}, err
}

// openSource opens the source of a task, unless it is open. A worker that cannot do so leaves the job.
func (t *tasks) openSource(w work) error {
	err := t.job.OpenFor(t.playing, w.Task, w.Opening)
	if err != nil {
		t.s.end(err)
	}
	return err
}

// memoryOf is [engine.Config.Memory].
func (t *tasks) memoryOf(task rollout.Task) (m engine.Memory) {
	t.change(func() { m = t.memories[task.Key()] })
	return m
}

// ask gets the task of a ticket from the owner.
func (t *tasks) ask(ctx context.Context, key rollout.TaskID) (v verdict, w work, err error) {
	try := func() error {
		g, err := callTake.Ask(ctx, t.s.queue, claim{t.s.id, key})
		v = g.Verdict
		w = work{}
		if err != nil || !v.plays() {
			return err
		}
		return t.s.unpack(ctx, g.Work, &w)
	}
	err = t.s.retry(ctx, try)
	mustBeAlone := v == emptyFirst || v == playAlone
	if err != nil || !mustBeAlone {
		return v, w, err
	}
	// Workers have died with this task, so it begins only when its ticket is the only one here.
	err = t.await(ctx, func() bool { return len(t.tickets) == 1 })
	if err != nil || v == playAlone {
		return v, w, err
	}
	err = t.s.retry(ctx, try)
	// The owner may still count a task for this worker, such as one that it has not heard the end of.
	if v == emptyFirst {
		v = returnLater
	}
	return v, w, err
}

// drop takes out a ticket, so that its lease is no longer extended.
func (t *tasks) drop(key rollout.TaskID) (ticket queue.Ticket) {
	t.change(func() {
		ticket = t.tickets[key]
		delete(t.tickets, key)
		delete(t.memories, key)
		delete(t.takenIn, key)
	})
	return ticket
}

func (t *tasks) extendAll(ctx context.Context) {
	for sleep(ctx, t.s.welcome.Lease/4, nil) && !t.endIfStalled() {
		t.change(func() {
			t.extended = time.Now()
			for _, ticket := range t.tickets {
				ticket.Extend()
			}
		})
	}
}

// endIfStalled reports whether the process has stood still for most of a lease, and then ends the session.
// Time limits of tools may have run out in the meantime, and rows would blame the model for that.
func (t *tasks) endIfStalled() (late bool) {
	t.change(func() { late = time.Since(t.extended) > t.s.welcome.Lease*3/4 })
	if late {
		t.s.repliesUnreliable.Store(true)
		t.s.end(errOver)
	}
	return late
}

// Write implements [engine.Sink]. It returns when the owner has the group.
func (t *tasks) Write(g engine.Group) error {
	ctx := t.sending
	q := t.s.queue
	key := g.Task.Key()
	r := result{Rows: g.Rows, Unplayed: g.Rows.Unplayed(), Report: *adviser.ReportOf(g.Report), Results: g.Results, Applied: g.Applied}
	if f := g.Failure; f != nil {
		r.Failure = &failure{Cause: f.Cause, Detail: secret.Of(t.s.job.Plan.Hiding(ctx)).Scrub(f.Detail), Verdict: blame.Of(f)}
	}
	r.Warnings = t.s.job.stoppingWarnings(ctx)
	r.Readable = t.job.Readable()
	if !t.s.welcome.Driven { // the run of a trainer keeps no replies
		r.Replies = t.log.Export(key)
	}
	// The signal that ends the session may have killed the environment too. The group would then have a low
	// reward that the policy has not earned, so it is not delivered.
	if t.endIfStalled() || t.playing.Err() != nil {
		return errOver
	}
	// A picture that is in a row but in no prompt has not reached the store yet.
	for _, p := range g.Rows.Pictures() {
		if err := t.s.pictures.Put(p); err != nil {
			return err
		}
	}
	pictures := r.pictures()
	d := delivery{Claim: claim{t.s.id, key}}
	taken := false
	err := t.s.retry(ctx, func() (err error) {
		if d.Result.ID == "" {
			if err := t.s.sendPictures(ctx, pictures); err != nil {
				return err
			}
			d.Result, err = q.Pack(ctx, r)
			if err != nil {
				return err
			}
		}
		// Without an answer the owner may only be busy, so the parcel stays.
		taken, err = callDeliver.Ask(ctx, q, d)
		if err == nil || errors.As(err, new(queue.AnswerError)) {
			q.Drop(ctx, d.Result)
			d.Result = queue.Parcel{}
		}
		return err
	})
	if !taken {
		return cmp.Or(err, errOver)
	}
	t.s.Groups++
	return nil
}

// Flush implements [engine.Sink]. An owner that dies before a group is durable offers its task again.
func (t *tasks) Flush() error { return nil }

// Done implements [engine.Feed].
func (t *tasks) Done(key rollout.TaskID, err error) {
	if err == nil {
		t.log.Forget(key)
		t.drop(key).Finish()
		return
	}
	r := returned{Claim: claim{t.s.id, key}, Run: t.s.welcome.Run}
	if f, ok := errors.AsType[*rollout.Failure](err); ok {
		r.Outage = f.Error()
		r.Verdict = blame.Of(f)
	}
	t.returning.Go(func() {
		t.handBack(r)
		t.log.Forget(key)
		t.drop(key).Return(0)
	})
}

// handBack returns an unfinished task to the owner, with its replies if they can be trusted.
func (t *tasks) handBack(r returned) {
	ctx, q := t.sending, t.s.queue
	if !t.s.welcome.Driven && !t.endIfStalled() {
		// After an error, the model and the environment can be asked again.
		entries := t.log.Export(r.Claim.Key)
		_ = t.s.sendPictures(ctx, entries.Pictures())
		r.Replies, _ = q.Pack(ctx, entries)
		defer q.Drop(ctx, r.Replies)
	}
	// If this fails the session ends, and the owner takes all its tasks back.
	_ = t.s.retry(ctx, func() error {
		_, err := callReturn.Ask(ctx, q, r)
		return err
	})
}
