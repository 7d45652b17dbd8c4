package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/rollout"
)

// ownerRun is an owner whose job has begun.
type ownerRun struct {
	*Owner
	job.Shared
	welcome  welcome
	urlsFile string

	// The lock of the owner guards the fields up to writing.

	// feedEnded says that the feed has no more tasks. feedErr is its error, if it had one.
	feedEnded bool
	feedErr   error
	// stopping says that the user has asked for a stop, so no task begins.
	stopping bool
	// err ends the run.
	err error
	// lost counts the groups that outages have cost.
	lost engine.GaveUpError
	// lastBusy is the last time at which a task was left to play.
	lastBusy time.Time

	// writing guards the sink, the log of replies and the fields below. It is taken before the other lock.
	writing sync.Mutex
	closed  bool
	// written has the trees of the run so far.
	written map[rollout.TreeID]bool
	// unflushed are written and not durable. wrote rings for the first of them.
	unflushed []rollout.TaskID
	wrote     alarm
}

// Play implements [job.Workers].
func (o *Owner) Play(ctx context.Context, s job.Shared) error {
	p := &ownerRun{Owner: o, Shared: s, wrote: make(alarm, 1), written: map[rollout.TreeID]bool{}, urlsFile: o.job.Plan.PolicyKey("urls_file").String()}
	maps.Copy(p.written, s.Trees())
	for name := range s.Sources {
		o.sources[name] = source{engine.NewBreaker[rollout.TaskID](s.GiveUp, s.Before[name]), map[*rundir.Worker]bool{}}
	}
	serving, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	if err := p.begin(serving); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(blame.WithOutageWait(ctx, s.OutageWait))
	defer cancel()
	var helpers sync.WaitGroup
	for _, f := range []func(context.Context){p.offerAll, p.watchWorkers, p.watchOwners, p.repairQueue, p.writeDueFailures, p.flushAll} {
		helpers.Go(func() { f(ctx) })
	}
	helpers.Go(func() {
		select {
		case <-s.Stop:
			o.change(func() { p.stopping = true })
			sleep(ctx, s.Drain, nil)
			cancel()
		case <-ctx.Done():
		}
	})
	// As for the engine, the end of ctx is a stop and no error.
	_ = o.await(ctx, func() bool {
		complete := p.feedEnded && len(o.tasks) == 0
		drained := p.stopping && o.held == 0
		return p.err != nil || complete || drained
	})
	cancel()
	helpers.Wait()
	return p.finish()
}

// begin lets workers join.
func (p *ownerRun) begin(ctx context.Context) error {
	a, errJob := assignmentOf(p.job, p.machine)
	info, errRun := os.Stat(filepath.Join(p.Dir, rundir.RunName))
	if err := errors.Join(errJob, errRun); err != nil {
		return err
	}
	for _, t := range a.FirstTasks() {
		if err := p.storePictures(t); err != nil {
			return err
		}
	}
	w := welcome{Assignment: a, Run: rand.Text(), Lease: p.cfg.Lease}
	if !a.Driven { // run.json is written once, so its time tells two runs of one job apart
		w.Run = fmt.Sprint(a.RunID, " ", info.ModTime().UnixNano())
	}
	var errFiles, errModel error
	w.Files, errFiles = p.store.put("/", p.files)
	w.Model, errModel = p.store.putModel(p.job.Model.Files)
	w.TeacherFiles = map[string][]file{}
	for key, m := range p.job.TeacherModels() {
		files, err := p.store.putModel(m)
		w.TeacherFiles[key] = files
		errModel = errors.Join(errModel, err)
	}
	p.welcome = w
	errServe := errors.Join(
		callTake.Serve(ctx, p.queue, p.grantTask), callDeliver.Serve(ctx, p.queue, p.receive), callReturn.Serve(ctx, p.queue, p.takeBack),
		callGetPicture.Serve(ctx, p.queue, p.sendPicture), callLacking.Serve(ctx, p.queue, p.lackingPictures), callPutPicture.Serve(ctx, p.queue, p.receivePicture),
	)
	if err := errors.Join(errFiles, errModel, errServe); err != nil {
		return err
	}
	p.order(func(all *orders) {
		p.play = p
		all.URLs = p.urls()
	})
	if p.main != nil {
		return p.borrowWorkers()
	}
	return nil
}

// urls returns the text of policy.urls_file without secrets, or "".
func (p *ownerRun) urls() string {
	text, _ := os.ReadFile(p.urlsFile) // the policy reports a file that cannot be read
	return secret.URL(string(text))
}

// borrowWorkers calls the workers of the main job. If that still waits for its first rows, they have no
// policy yet, and open one with its model and its weights.
func (p *ownerRun) borrowWorkers() (err error) {
	main := p.main
	main.order(func(all *orders) {
		if main.play != nil {
			all.Beside = append(slices.Clone(all.Beside), p.name)
			return
		}
		p.change(func() {
			p.orders.Updates = all.Updates
			p.orders.Version = all.Version
			p.orders.Checkpoint = all.Checkpoint
			p.orders.Trained = all.Trained
			p.welcome.Model, err = p.store.putModel(main.job.Model.Files)
			if err == nil {
				p.welcome.Queue = p.name
				main.ahead = append(main.ahead, p.Owner)
			}
		})
	})
	return err
}

// finish waits for the workers' last replies, and hands the remaining tasks back to the feed.
func (p *ownerRun) finish() (err error) {
	p.order(func(all *orders) {
		all.Over = true
		p.Adviser.Count.Dropped.Add(int64(p.held))
	})
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	_ = p.await(ctx, func() bool { return len(p.live()) == 0 }) // the others are dead or cut off
	p.writing.Lock()
	p.closed = true
	p.writing.Unlock()
	p.flush()
	var left []rollout.TaskID
	p.change(func() {
		left = slices.Collect(maps.Keys(p.tasks))
		err = cmp.Or(p.err, p.feedErr)
		if err == nil && p.lost.Lost > 0 && !p.stopping && p.feedEnded {
			err = &p.lost
		}
		if p.feedEnded && len(left) == 0 {
			err = cmp.Or(err, p.atRest())
		}
	})
	for _, key := range left {
		p.Feed.Done(key, engine.ErrDropped)
	}
	return err
}

// fail ends the run if err is not nil.
func (p *ownerRun) fail(err error) { p.change(func() { p.err = cmp.Or(p.err, err) }) }

// offerAll keeps a few tickets ahead of the workers.
func (p *ownerRun) offerAll(ctx context.Context) {
	if err := p.Check(ctx); err != nil {
		if ctx.Err() == nil { // otherwise the user has stopped the job
			p.fail(err)
		}
		return
	}
	for p.await(ctx, func() bool { return !p.stopping && (len(p.tasks) == 0 || p.needsTicket()) }) == nil {
		task, err := p.Feed.Next(ctx)
		if err != nil {
			p.change(func() {
				p.feedEnded = ctx.Err() == nil
				if p.feedEnded && err != io.EOF {
					p.feedErr = err
				}
			})
			return
		}
		if err := p.storePictures(task); err != nil {
			p.Feed.Done(task.Key(), engine.ErrDropped)
			p.fail(err)
			return
		}
		broken := p.NeverScored != nil && p.NeverScored(task)
		streamed := p.Streamed != nil && p.Streamed(task)
		p.change(func() {
			p.add(task)
			p.hadTask = true
			p.tasks[task.Key()].neverScored = broken
			p.tasks[task.Key()].streamed = streamed
		})
		_ = p.queue.Offer(ctx, string(task.Key())) // repairQueue offers it again
	}
}

// watchWorkers marks a silent worker as lost before its leases run out, so that the next taker of its
// tickets gets the tasks.
func (p *ownerRun) watchWorkers(ctx context.Context) {
	lease := p.cfg.Lease
	listeningSince := time.Now()
	lastHadWorker := time.Now()
	for last := listeningSince; sleep(ctx, lease/20, nil); last = time.Now() {
		now := time.Now()
		urls := p.urls()
		// While the owner is cut off or stands still, it hears nobody. That silence must not count as the
		// death of all workers, for which their tasks would be blamed.
		if !p.queue.Connected() || now.Sub(last) > lease/4 {
			listeningSince = now
		}
		p.change(func() {
			p.orders.URLs = urls
			if len(p.live()) > 0 {
				lastHadWorker = now
			} else if now.Sub(lastHadWorker) > 2*lease {
				p.warn(notice.NoWorker, "the job has no worker, and waits for one: focus work "+p.queue.WorkerArguments())
			}
			if since := now.Add(-lease * 3 / 4); listeningSince.Before(since) {
				for _, m := range p.expire(since) {
					p.warn(notice.WorkerFailed, fmt.Sprintf("worker %s does not answer; its tasks go to others", m.worker.Name))
				}
			}
		})
	}
}

// watchOwners ends the run if another one has its queue. They may have started at the same moment, or
// while one of them was cut off.
func (p *ownerRun) watchOwners(ctx context.Context) {
	for p.cfg.URL != "" && sleep(ctx, p.cfg.Lease/8, nil) {
		p.fail(p.checkAlone(ctx))
	}
}

// repairQueue puts back what the queue has lost.
func (p *ownerRun) repairQueue(ctx context.Context) {
	for worked := time.Now(); sleep(ctx, p.cfg.Lease/8, nil); {
		var waiting, poisonous []rollout.TaskID
		p.change(func() { waiting, poisonous = p.unheld() })
		for _, key := range poisonous {
			p.writeFailed(key)
		}
		err := p.queue.Create(ctx, p.cfg.Lease)
		for _, key := range waiting {
			if err != nil {
				break
			}
			err = p.queue.Offer(ctx, string(key))
		}
		switch {
		case err == nil || ctx.Err() != nil:
			worked = time.Now()
		case p.queue.Err() != nil || time.Since(worked) > max(p.OutageWait.Limit, p.cfg.Lease):
			p.fail(gaveUp(blame.Outage, "queue", fmt.Sprintf("%s did not come back (run.outage_wait): %v", p.queue.URL, cmp.Or(p.queue.Err(), err))))
		default:
			p.warn(notice.NoWorker, "the queue does not answer; the job waits for it up to run.outage_wait")
		}
	}
}
