package cluster

import (
	"time"

	"focus/internal/batch/rundir"
	"focus/rollout"
)

const (
	// suspectAfter is the number of workers that may die with a task before it is played alone. A task that
	// kills its worker takes all other tasks of that worker with it, and these must not be blamed.
	suspectAfter = 2
	// failAfter is the number of dead workers after which the task is written as failed.
	failAfter = 4
	// maxOutages is how often a task may lose a rollout to an outage before it is left for a resumed run. It is more
	// than 1 because the outage may affect only one machine.
	maxOutages = 3
)

// entry is a task from the feed until its group is written.
type entry struct {
	rollout.Task
	// holder is the worker that plays it, or nil.
	holder *member
	// outages counts the plays that have lost a rollout to an outage.
	outages int
	// neverScored says that it was played before and never got a reward. So it says nothing about a worker.
	neverScored bool
	// streamed is the answer of [engine.Config.Streamed].
	streamed bool
	// deaths are the workers that were lost with it and have not come back.
	deaths map[*member]bool
	// pictures holds the files that its results name. The lock ownerRun.writing guards it.
	pictures []rollout.Picture
}

// member is a worker from the time it joins until it leaves or joins anew.
type member struct {
	status
	// worker has the counts that the run shows for the worker. The members of one name share it, so it
	// also identifies a worker that has joined anew.
	worker     *rundir.Worker
	lastReport time.Time
	// tasks counts the tasks that it holds.
	tasks int
	// part is the part of the servers that it got last.
	part float64
	// missedPause says that it may have sampled with new weights under the old version, so its groups do not count.
	missedPause bool
	// wasUp says that it has opened the job.
	wasUp bool
}

func (m *member) live() bool { return m.State == stateJoining || m.State == stateUp }

// ledger knows which worker has which task. It does no I/O and reads no clock.
type ledger struct {
	tasks   map[rollout.TaskID]*entry
	members map[string]*member
	// newest has the last member of each name.
	newest map[string]*member
	// held counts the tasks that a worker has.
	held int
	// failed has the failed group of each task whose group waits because of a failure.
	failed  map[rollout.TaskID]*failedGroup
	sources map[string]source
}

func newLedger() ledger {
	return ledger{tasks: map[rollout.TaskID]*entry{}, members: map[string]*member{}, newest: map[string]*member{}, failed: map[rollout.TaskID]*failedGroup{}, sources: map[string]source{}}
}

// join returns the member for a hello. A repeated hello gets the same one.
func (l *ledger) join(h hello, now time.Time) *member {
	if m := l.members[h.Member]; m != nil {
		return m
	}
	m := &member{State: stateJoining, worker: &rundir.Worker{Name: h.Name}, lastReport: now}
	if before := l.newest[h.Name]; before != nil {
		m.worker = before.worker
		// A worker that waits for a server joins again and again, and those members have nothing to count.
		if before.State == stateLeft && !before.wasUp {
			delete(l.members, before.Member)
		}
	}
	l.members[h.Member] = m
	l.newest[h.Name] = m
	return m
}

// trusted returns a worker whose groups count, or nil. The groups of a lost worker count too: it may only have been cut
// off, and a group is as good from it as from the next holder of its task.
func (l *ledger) trusted(id string) *member {
	if m := l.members[id]; m != nil && !m.missedPause {
		return m
	}
	return nil
}

func (l *ledger) live() (all []*member) {
	for _, m := range l.members {
		if m.live() {
			all = append(all, m)
		}
	}
	return all
}

// update takes in the status of a worker.
func (l *ledger) update(m *member, s status, now time.Time) {
	wasLost := m.State == stateLost
	m.status = s
	m.lastReport = now
	m.wasUp = m.wasUp || s.State == stateUp
	if m.live() && !wasLost {
		return
	}
	for _, e := range l.tasks {
		switch {
		case e.holder == m:
			// The worker has left or given up.
			l.release(e)
		case e.holder == nil && e.deaths[m] && m.live() && !m.missedPause:
			// The worker was only cut off, and still plays the task. Nobody else has taken it in the meantime.
			l.hold(e, m)
		}
		// A worker that reports has not died of its tasks.
		delete(e.deaths, m)
	}
}

// expire marks the workers as lost that have not reported since a time, and returns them.
func (l *ledger) expire(since time.Time) (lost []*member) {
	for _, m := range l.live() {
		if !m.lastReport.Before(since) {
			continue
		}
		m.State = stateLost
		lost = append(lost, m)
		// Nobody knows which of its tasks was the cause, if any, so the death counts for each.
		for _, e := range l.tasks {
			if e.holder == m {
				e.deaths[m] = true
				l.release(e)
			}
		}
	}
	return lost
}

func (l *ledger) add(t rollout.Task) { l.tasks[t.Key()] = &entry{Task: t, deaths: map[*member]bool{}} }

// take decides about a ticket that a worker has got.
func (l *ledger) take(c claim) verdict {
	m := l.trusted(c.Member)
	e := l.tasks[c.Key]
	switch {
	case m == nil:
		// Its group would not count, so the ticket goes to another worker.
		return returnLater
	case e == nil:
		// The task is written or was handed back to the feed. A ticket can outlive its task.
		return obsolete
	case !m.live():
		// It counts as lost or gone, and gives the ticket back. So it has not died of this task.
		delete(e.deaths, m)
		return returnLater
	case e.holder == m:
		// The worker repeats its call, for example because the answer was lost.
	case e.holder != nil || len(e.deaths) >= failAfter:
		// Another worker plays it, or it is about to be written as failed.
		return returnLater
	case !l.mayTry(m, e):
		// The task has failed before, and one more failure on this worker would prove nothing.
		return tryElsewhere
	case len(e.deaths) >= suspectAfter && m.tasks > 0:
		// If the worker died now, its other tasks would be blamed too.
		return emptyFirst
	default:
		l.hold(e, m)
	}
	if len(e.deaths) >= suspectAfter {
		return playAlone
	}
	return play
}

func (l *ledger) hold(e *entry, m *member) {
	e.holder = m
	m.tasks++
	l.held++
}

func (l *ledger) release(e *entry) {
	if e.holder != nil {
		e.holder.tasks--
		e.holder = nil
		l.held--
	}
}

// remove takes a task out, if it is still there.
func (l *ledger) remove(key rollout.TaskID) {
	if e := l.tasks[key]; e != nil {
		l.release(e)
		delete(l.tasks, key)
		delete(l.failed, key)
	}
}

// unheld returns the tasks that need a ticket, and those that have killed too many workers.
func (l *ledger) unheld() (waiting, poisonous []rollout.TaskID) {
	for key, e := range l.tasks {
		if len(e.deaths) >= failAfter {
			poisonous = append(poisonous, key)
		} else if e.holder == nil && !l.triedByAll(e) {
			waiting = append(waiting, key)
		}
	}
	return waiting, poisonous
}

// needsTicket reports whether the queue needs another ticket so that no worker waits for one.
func (l *ledger) needsTicket() bool {
	const ticketsPerWorker = 4
	waiting := len(l.tasks) - l.held - len(l.failed)
	return waiting < ticketsPerWorker*len(l.live())
}
