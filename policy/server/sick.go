package server

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/internal/fault/notice"
)

// maxPenalty bounds [recovery.penalty], so a replica sits out fewer than half as many updates.
const maxPenalty = 64

var errSick = errors.New("has failed in an update of the weights, and gets work again when it has recovered")

// recovery is the way of a replica from a failure in an update back to work. The fleet's lock guards it.
type recovery struct {
	// sick says that the replica gets no work and takes no part in updates.
	sick bool
	// behind says that the replica was left out of the last checkpoint, so it needs a reload although it has not restarted.
	behind bool
	// sitsOut is the number of updates that go on without the replica even if it is no longer sick. It keeps a replica
	// that fails only in updates from delaying each of them. It comes from penalty, which doubles with each failure
	// and falls with each update that the replica takes.
	sitsOut, penalty int
	// reload is the reload of the replica that is running, or whose result nobody has taken yet.
	reload *reloadRun
	// tries counts the reloads in a row that have failed, and nextTry is the earliest time for the next one.
	tries   int
	nextTry time.Time
	// hasReloaded says that a reload has succeeded, but has not brought the replica back, because an update was faster.
	hasReloaded bool
}

func (c *recovery) isReloading() bool { return c.reload != nil && !c.reload.hasEnded() }

// takesPart reports whether the next update includes the replica. The caller holds the fleet's lock.
func (r *replica) takesPart() bool { return !r.recovery.sick && r.recovery.sitsOut == 0 }

// expel takes a replica that has failed in an update out of work and out of later updates. Its requests go to the others.
func (l *ledger) expel(r *replica) {
	c := &r.recovery
	if !c.sick {
		r.ejections++
		c.penalty = min(2*c.penalty+2, maxPenalty)
		c.sitsOut = c.penalty/2 - 1
	}
	c.sick = true
	if t := l.served.newest.Load().training; t != nil && !r.belongsToOwner {
		t.Proofs[r.conn.Name] = ""
	}
}

// expelAndWarn is expel for a failure that the error of no update reports.
func (l *ledger) expelAndWarn(r *replica, why error) {
	if !r.recovery.sick {
		l.warnings.WarnEach(notice.ServerUnused, fmt.Sprintf("server %s %v: %v", r.conn.Name, errSick, why))
	}
	l.expel(r)
}

// countUpdate notes for each replica whether it has taken the update that has just made w the newest weights.
func (l *ledger) countUpdate(w *weights) {
	for _, r := range l.listed() {
		c := &r.recovery
		switch {
		case r.belongsToOwner:
			c.sitsOut = 0 // the owner decides which replicas its updates have
		case w.proofFor(r) != "":
			*c = recovery{penalty: max(0, c.penalty-1)}
		case !r.takesPart():
			c.sick = true
			c.sitsOut = max(0, c.sitsOut-1)
		}
		if !c.isReloading() {
			c.reload = nil
		}
		c.behind = w.training.Loaded && !r.belongsToOwner && w.proofFor(r) == ""
	}
}

// isIgnored reports whether a pause need not wait for any answer of a replica. A worker also ignores the replicas that
// its owner's last update has not reached.
func (l *ledger) isIgnored(r *replica) bool {
	w := l.served.newest.Load()
	return r.recovery.sick || r.belongsToOwner && w.training != nil && w.proofFor(r) == ""
}

// participants returns the listed replicas that the next update includes, and the others.
func (f *fleet) participants() (in, out []*replica) {
	f.read(func(l *ledger) {
		for _, r := range l.listed() {
			if r.takesPart() {
				in = append(in, r)
			} else {
				out = append(out, r)
			}
		}
	})
	return in, out
}

// ownParticipants returns the own replicas that an update by the trainer includes. While no replica works, a sick one
// may be the only one that can take the weights.
func (f *fleet) ownParticipants() []*replica {
	_, out := f.participants()
	return slices.DeleteFunc(f.ownReplicas(), func(r *replica) bool {
		return slices.Contains(out, r) && f.working.Load() > 0 || f.lateLoads.Has(r.conn.Name)
	})
}
