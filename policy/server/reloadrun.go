package server

import (
	"context"
	"errors"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
)

// reloadRun is one reload in the background. Neither an update nor the reload of another replica waits for it.
type reloadRun struct {
	replicas []*replica
	// of is the [weights.step] of the checkpoint that is loaded.
	of     int
	reload update.Reload
	cancel context.CancelFunc
	// done is closed when the reload has ended. labels then has the label of each server that has the weights.
	done   chan struct{}
	labels map[string]update.Label
	err    error
}

func (run *reloadRun) hasEnded() bool {
	select {
	case <-run.done:
		return true
	default:
		return false
	}
}

// reloadPauses has the times between the reloads of a replica on which they fail.
var reloadPauses = backoff.Doubling{First: time.Second, Longest: 15 * time.Second}

// startReload begins to give these replicas the checkpoint of u. The caller holds the lock.
func (wl *weightLoader) startReload(ctx context.Context, u update.Update, replicas []*replica) *reloadRun {
	ctx, cancel := context.WithCancel(ctx)
	run := &reloadRun{replicas: replicas, of: wl.served.newest.Load().step, cancel: cancel, done: make(chan struct{})}
	u.Servers = connsOf(replicas)
	// No request is held back. These servers get none before they have a proof, and the others keep their weights.
	u.OnLoaded = func(labels map[string]update.Label) { run.labels = labels }
	run.reload = u.Again()
	var behind []*replica
	wl.fleet.change(func(*ledger) {
		for _, r := range replicas {
			r.recovery.reload = run
			if r.recovery.behind {
				r.recovery.sick = true
				behind = append(behind, r)
			}
		}
	})
	load := func() {
		defer context.AfterFunc(wl.background.ctx, cancel)()
		defer cancel()
		began := time.Now()
		for _, r := range behind {
			run.err = errors.Join(run.err, wl.checkBehind(ctx, r, u.Checkpoint.Folder))
		}
		if run.err == nil {
			run.err = run.reload.Run(ctx)
		}
		wl.fleet.change(func(l *ledger) { l.endReload(run, time.Since(began)) })
	}
	if !wl.background.spawn(load) {
		cancel()
		load()
	}
	return run
}

// checkBehind returns an error if a replica that has missed an update must not get a reload now.
func (wl *weightLoader) checkBehind(ctx context.Context, r *replica, folder string) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	s, err := wl.tracker.observer.readState(ctx, r)
	if err != nil {
		return blame.Mark(blame.Gone, err)
	}
	named := false
	wl.fleet.read(func(*ledger) { named = s.Mark == "" && r.hasTrainerName(s) })
	if named {
		return errNotNow
	}
	if r.probeResult.Load().Engine == "vLLM" && dialect.VLLMSleep(ctx, r.conn) == dialect.Asleep {
		return errNotNow
	}
	return wl.tracker.checkStartedAsBefore(ctx, r, folder)
}

// errNotNow says that a replica answers, but only the next update may change it: somebody has given it weights with a
// name, or it sleeps so that the trainer can use its GPU.
var errNotNow = blame.Mark(blame.Gone, errors.New("the server waits for the next update"))

// endReload records the end of a reload that has taken this long. A replica that has loaded the weights is no longer
// sick, even if they are outdated by now.
func (l *ledger) endReload(run *reloadRun, took time.Duration) {
	defer close(run.done)
	for _, r := range run.replicas {
		c := &r.recovery
		if c.reload != run {
			continue
		}
		_, loaded := run.labels[r.conn.Name]
		c.sick = c.sick && !loaded && !errors.Is(run.err, errNotNow)
		if !loaded {
			c.nextTry = time.Now().Add(reloadPauses.Delay(c.tries, 0))
			c.tries++
			continue
		}
		c.tries = 0
		// If the trainer's steps are shorter than a reload, only an update can bring the replica back. One that is
		// reloading again would miss it.
		if c.hasReloaded {
			c.nextTry = time.Now().Add(max(2*took, time.Second))
		}
		c.hasReloaded = true
	}
	if run.of != l.served.newest.Load().step {
		l.forget(run)
	}
}

// forget drops a reload that has ended.
func (l *ledger) forget(run *reloadRun) {
	for _, r := range run.replicas {
		if r.recovery.reload == run {
			r.recovery.reload = nil
		}
	}
}

// endedReload returns a reload of the newest weights that has ended, and whose result nobody has taken, or nil.
func (l *ledger) endedReload() *reloadRun {
	for _, r := range l.replicas {
		if run := r.recovery.reload; run != nil && run.hasEnded() {
			return run
		}
	}
	return nil
}

// finishReload gives a proof to each replica on which a reload has succeeded, and returns the errors of the others. The
// reload has ended, and the caller holds the lock.
func (wl *weightLoader) finishReload(ctx context.Context, run *reloadRun) error {
	run.reload.Record()
	if run.labels == nil {
		wl.fleet.change(func(l *ledger) { l.forget(run) })
		return run.err
	}
	// An answer from before the reload would otherwise replace the new label, until the next health check.
	for _, r := range run.replicas {
		if _, loaded := run.labels[r.conn.Name]; loaded {
			r.query.drain(ctx)
		}
	}
	// A health check between these two steps would take the new label for that of another job.
	wl.fleet.change(func(l *ledger) {
		l.forget(run)
		l.adoptReloaded(run.labels)
	})
	if wl.fleet.pool.Len() == 0 {
		wl.monitor.rejoin(ctx)
	}
	return run.err
}

// stopReloads ends the running reloads, and waits for that. A load that a server has begun goes on as a late load.
func (f *fleet) stopReloads() {
	var runs []*reloadRun
	f.read(func(l *ledger) {
		for _, r := range l.replicas {
			if r.recovery.reload != nil {
				runs = append(runs, r.recovery.reload)
			}
		}
	})
	for _, run := range runs {
		run.cancel()
		<-run.done
		f.change(func(l *ledger) { l.forget(run) })
	}
}
