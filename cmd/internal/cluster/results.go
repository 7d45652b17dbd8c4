package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// causeWorkerDied is the failure of a task that kills its workers.
const causeWorkerDied = "worker_died"

// grantTask answers a worker that has got a ticket.
func (p *ownerRun) grantTask(ctx context.Context, c claim) (g grant, err error) {
	var w work
	p.change(func() {
		// No task begins any more. The zero verdict lets the worker return the ticket.
		if p.stopping || p.orders.Over {
			return
		}
		g.Verdict = p.take(c)
		if g.Verdict.plays() {
			w.Task = p.tasks[c.Key].Task
			w.Broken = p.tasks[c.Key].neverScored || p.failed[c.Key] != nil
		}
	})
	if g.Verdict.plays() {
		w.Memory = p.MemoryOf(w.Task)
		w.Opening = p.job.OpeningOf(w.Task)
		w.Readable = p.job.Readable()
		// With the replies of earlier plays, the worker does not ask the model for these turns again.
		w.Replies = p.Log.Export(c.Key)
		g.Work, err = p.queue.Pack(ctx, w)
	}
	return g, err
}

// receive writes a group if it is the first of its task. After an error the worker packs it again.
func (p *ownerRun) receive(ctx context.Context, d delivery) (bool, error) {
	p.writing.Lock()
	defer p.writing.Unlock()
	var m *member
	var e *entry
	p.change(func() {
		m = p.trusted(d.Claim.Member)
		e = p.tasks[d.Claim.Key]
	})
	// A worker that has joined another owner plays another job, perhaps with the same task ids. One that has
	// missed a pause may have rows with the wrong version. The answer false ends the session of either.
	if m == nil || p.closed {
		return false, nil
	}
	// The call is repeated, or two workers had the task and the other one was first. This worker may go on.
	if e == nil {
		return true, nil
	}
	var r result
	if err := p.queue.Unpack(ctx, d.Result, &r); err != nil {
		return false, err
	}
	// A group with a failure may wait long until it is written, and output.max_mib must leave its images.
	for _, image := range r.Rows.Pictures() {
		e.pictures = append(e.pictures, p.pictures.Attach(image))
	}
	if missing := lacking(p.pictures, hashesOf(r.Rows.Pictures())); len(missing) > 0 {
		return false, fmt.Errorf("the owner has not got picture %s of the rows", missing[0])
	}
	p.job.AddReadable(ctx, r.Readable)
	// The error of a group that cannot be written ends the run. The worker must not send that group again.
	err := p.accept(m, e.Task, r)
	return err == nil, nil
}

// accept writes the result of a worker, or holds it back if it has a failure. The caller holds p.writing.
func (p *ownerRun) accept(m *member, task rollout.Task, r result) error {
	if err := p.checkRows(r.Rows, task); err != nil {
		return p.refuse(m.worker, task, err)
	}
	p.takeWarnings(r.Warnings)
	p.Log.Import(task.Key(), r.Replies)
	g := engine.Group{Task: task, Rows: r.Rows.WithUnplayed(task, r.Unplayed), Report: new(r.Report), Results: r.Results, Failure: r.Failure.restored()}
	g.Applied = r.Applied
	writeNow := false
	p.change(func() { writeNow = p.recordResult(m, g) })
	if writeNow {
		return p.writeFrom(m.worker, g)
	}
	p.change(func() {
		p.warn(notice.WorkerFailed, fmt.Sprintf("rollouts of worker %s have failed (%s); other workers, if there are any, try their tasks", m.worker.Name, g.Failure.Cause))
	})
	return nil
}

// writeFrom counts and writes the group of a worker. The caller holds p.writing.
func (p *ownerRun) writeFrom(w *rundir.Worker, g engine.Group) error {
	count := &adviser.ReportOf(g.Report).Count
	p.Adviser.Count.Add(count)
	if err := p.write(g); err != nil {
		return p.refuse(w, g.Task, err)
	}
	p.change(func() {
		w.Groups++
		w.Rollouts += count.Finished
		w.Tokens += count.Tokens
	})
	return nil
}

// refuse ends the run for a group that cannot be written. The caller holds p.writing.
func (p *ownerRun) refuse(w *rundir.Worker, t rollout.Task, err error) error {
	p.closed = true
	p.fail(fmt.Errorf("write group of task %s from worker %s: %w", t.ID, w.Name, err))
	return err
}

// checkRows refuses rows of another task. The sink checks all else.
func (p *ownerRun) checkRows(rows dataset.Rows, t rollout.Task) error {
	tree := p.Seed.Tree(t)
	group := p.Seed.Group(t)
	foreignNode := slices.ContainsFunc(rows.Nodes, func(n *dataset.Node) bool { return n == nil || n.Tree != tree })
	foreignRow := slices.ContainsFunc(rows.Samples, func(s *dataset.Sample) bool { return s == nil || s.GroupID != group || s.TaskID != t.ID })
	if len(rows.Nodes) == 0 || foreignNode || foreignRow {
		return errors.New("the rows are not those of this task")
	}
	return nil
}

// write gives a group to the sink. The caller holds p.writing.
func (p *ownerRun) write(g engine.Group) error {
	key := g.Task.Key()
	p.Log.Forget(key) // so that Finish counts no replies as unused: the worker has counted them
	p.Log.Finish(key)
	if err := p.Sink.Write(g); err != nil {
		return err
	}
	if !p.welcome.Driven {
		p.written[p.Seed.Tree(g.Task)] = true
	}
	p.unflushed = append(p.unflushed, key)
	if len(p.unflushed) == 1 {
		p.wrote.ring()
	}
	p.change(func() { p.remove(key) })
	return nil
}

// writeFailed writes a task as one whose rollouts have all failed before their first turn.
func (p *ownerRun) writeFailed(key rollout.TaskID) {
	p.writing.Lock()
	defer p.writing.Unlock()
	var e *entry
	p.change(func() { e = p.tasks[key] })
	if e == nil || p.closed {
		return
	}
	// It is a failure of the infrastructure, so the rollouts have no reward. They are not scored 0.
	f := blame.Failure(blame.Infrastructure, causeWorkerDied, fmt.Errorf("%d workers died while they played this task, the last %d with no other", failAfter, failAfter-suspectAfter))
	tree := dataset.Tree{ID: p.Seed.Tree(e.Task), Group: p.Seed.Group(e.Task), Task: e.Task, Nodes: []dataset.Checkpoint{{Parent: dataset.NoParent}}}
	count := p.Adviser.Count.Begin(e.Source)
	for i := range max(1, p.Strategy.Rollouts) {
		end := rollout.State{Task: e.Task, Branch: strconv.Itoa(i)}.Ended(rollout.StopFailed, f)
		tree.Nodes = append(tree.Nodes, dataset.Checkpoint{State: end, Rollout: p.Seed.Rollout(e.Task, end.Branch), Attempt: failAfter})
		count.Failure(e.Task, f)
		count.Rollout(end, f)
	}
	rows, err := dataset.Build(tree)
	if err == nil {
		err = p.write(engine.Group{Task: e.Task, Rows: rows, Report: &adviser.Report{Count: p.Adviser.Count.End(count)}})
	}
	p.fail(err)
}

// takeBack takes a task that a worker does not finish. The next worker gets its replies and need not ask the
// model again. That holds also for a worker of the previous owner of the run.
func (p *ownerRun) takeBack(ctx context.Context, r returned) (none, error) {
	p.writing.Lock()
	defer p.writing.Unlock()
	if p.closed || r.Run != p.welcome.Run {
		return none{}, nil
	}
	key := r.Claim.Key
	missedPause := false
	p.change(func() {
		m := p.members[r.Claim.Member]
		missedPause = m != nil && m.missedPause
	})
	var entries replies.Entries
	// After a missed pause the replies may have the wrong version. The replies of a task that is already written have
	// no use.
	usable := !missedPause && !p.written[p.Seed.Tree(rollout.Task{ID: key})]
	if usable && p.queue.Unpack(ctx, r.Replies, &entries) == nil {
		p.Log.Import(key, replies.Entries{Own: entries.Own})
	}
	var lost *rollout.Failure
	p.change(func() {
		e, m := p.tasks[key], p.members[r.Claim.Member]
		if e == nil || m == nil {
			return
		}
		delete(e.deaths, m)
		if e.holder != m {
			return // the call is repeated, or the task has gone to another worker
		}
		p.release(e)
		if r.Outage != "" {
			e.outages++
		}
		// The task is not written with its failed rollouts, so that it can be played when the outage is over.
		if e.outages >= maxOutages {
			lost = blame.Failure(r.Verdict, "worker "+m.worker.Name, errors.New(r.Outage))
			p.lost = engine.GaveUpError{Lost: p.lost.Lost + 1, Last: lost}
			p.remove(key)
		}
	})
	if lost != nil {
		p.Adviser.Count.Dropped.Add(1)
		p.Feed.Done(key, lost)
	}
	return none{}, nil
}

// flushAll flushes the sink some time after a group was written, so that one flush serves many groups.
func (p *ownerRun) flushAll(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wrote:
			if sleep(ctx, p.FlushAfter(), nil) {
				p.flush()
			}
		}
	}
}

// flush makes the written groups durable. Only then does the feed hear that their tasks are done.
func (p *ownerRun) flush() {
	p.writing.Lock()
	defer p.writing.Unlock()
	if len(p.unflushed) == 0 {
		return
	}
	err := p.Sink.Flush()
	for _, key := range p.unflushed {
		p.Feed.Done(key, err)
	}
	p.unflushed = nil
	p.fail(err)
}
