package server

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/internal/pool"
)

// ledger records the state of each replica and which weights are the newest, and says from that who gets work.
// It sends no request and has no lock: the fleet's lock guards it. Other parts reach it only through [fleet.read] and
// [fleet.change].
type ledger struct {
	served   *servedModel
	pool     *pool.Pool[*rank]
	warnings *notice.Channel

	// replicas has every replica that was ever listed, also those that have left.
	replicas []*replica
	// labels has the label of each set of weights that has ever been the newest.
	labels map[string]bool
}

var (
	errLeft     = errors.New("is no longer listed")
	errUnprobed = errors.New("was not probed yet")
)

// state returns the state of a replica, as [policy.Server] names it. The error says why the replica gets no work, and
// is nil if it does.
func (l *ledger) state(r *replica) (string, error) {
	switch w := l.served.newest.Load(); {
	case r.left:
		return policy.ServerLeft, errLeft
	case r.banned != nil:
		return policy.ServerDown, r.banned
	case errors.Is(r.down, errUnprobed):
		return policy.ServerJoining, r.down
	case r.down != nil:
		return policy.ServerDown, r.down
	case r.recovery.sick, l.isBehind(r):
		return policy.ServerStale, errSick
	case w.training != nil:
		// The label alone is not enough: a trainer can change the weights and leave their name.
		if err := w.unproven(r); err != nil {
			return policy.ServerStale, err
		}
	case r.observed.Name != w.label:
		return policy.ServerStale, fmt.Errorf("has the weights %q, but the newest are %q; load them with focus weights", cmp.Or(r.observed.Name, "default"), w.label)
	case r.missedUpdate:
		return policy.ServerStale, fmt.Errorf("was down when the weights %q were loaded; it gets work after the next update", w.name)
	}
	return policy.ServerUp, nil
}

// list makes these replicas the listed ones. A known address keeps its replica, with its state and counts. After the
// first probe, list returns the replicas that must be watched from now on, and those that must not be any more.
func (l *ledger) list(candidates []*replica) (joined, left []*replica) {
	listed := map[*replica]bool{}
	for _, r := range candidates {
		listed[l.findOrAdd(r)] = true
	}
	for _, r := range l.replicas {
		switch {
		case !l.served.probed.Load():
		case r.left && listed[r]:
			r.down = errUnprobed
			joined = append(joined, r)
		case !r.left && !listed[r]:
			left = append(left, r)
		}
		r.left = !listed[r]
	}
	return joined, left
}

// findOrAdd returns the known replica with the address of a candidate. If there is none, it adds the candidate.
func (l *ledger) findOrAdd(candidate *replica) *replica {
	for _, r := range l.replicas {
		if r.conn.URL.String() == candidate.conn.URL.String() {
			return r
		}
	}
	l.replicas = append(l.replicas, candidate)
	return candidate
}

// listed returns the replicas that have not left.
func (l *ledger) listed() []*replica {
	return slices.DeleteFunc(slices.Clone(l.replicas), func(r *replica) bool { return r.left })
}

// adoptProbe records the result of a probe of all replicas. common is what they share, and errs has the error of each.
// It reports whether this is the first probe.
func (l *ledger) adoptProbe(common *Capabilities, all []*replica, errs []error) (isFirst bool) {
	w := &weights{label: common.Weights, first: true}
	old := l.served.newest.Load()
	isFirst = !l.served.probed.Swap(true)
	// The user's name stays with its weights. A second probe that finds another label drops it.
	if isFirst || w.label == old.label {
		w.name = old.name
	}
	l.served.common.Store(common)
	if old.training != nil {
		w = old // only the trainer makes new weights
	}
	l.adopt(w)
	for i, r := range all {
		r.down = errs[i]
		if r.down == nil {
			r.record(observedState{Label: r.probeResult.Load().label}, w)
		}
	}
	if isFirst {
		for _, r := range l.listed() {
			disableRanks(r.ranks) // they come up again with the limit that fits their server
		}
	}
	return isFirst
}

// admit takes in a replica that was new or down, and has passed its probe. s is what it has said about its weights.
func (l *ledger) admit(r *replica, s observedState) {
	l.observe(r, s)
	r.down = nil
}

// markDown records why a replica gets no work until it has passed a probe.
func (l *ledger) markDown(r *replica, why error) {
	if r.down == nil || errors.Is(r.down, errUnprobed) {
		r.ejections++
	}
	// A refused connection shows that the process is gone, so the trainer's word for its weights does not count any more.
	if w := l.served.newest.Load(); w.training != nil && w.proofFor(r).weak() && errors.Is(why, syscall.ECONNREFUSED) {
		w.training.Proofs[r.conn.Name] = ""
	}
	r.down = why
}

// ban gives a replica no work for the rest of the job, even if it passes a probe.
func (l *ledger) ban(r *replica, why error) {
	r.ejections++
	r.banned = why
}

// observedLabel returns the name that a replica has last given its weights.
func (l *ledger) observedLabel(r *replica) string { return r.observed.Name }

// statesOfUp returns the last known state of each replica that is listed and not down.
func (l *ledger) statesOfUp() map[*replica]observedState {
	states := map[*replica]observedState{}
	for _, r := range l.replicas {
		if r.down == nil && !r.left {
			states[r] = r.observed
		}
	}
	return states
}

// record stores what a replica has just said about itself. Unlike observe, it never takes a new label for an update.
func (l *ledger) record(r *replica, s observedState) { r.record(s, l.served.newest.Load()) }

// nameAdapter makes a LoRA adapter the model that the requests to every replica name.
func (l *ledger) nameAdapter(name string) {
	l.served.adapter.Store(&name)
	common := *l.served.common.Load()
	common.Model, common.Adapter = name, name
	l.served.common.Store(&common)
	for _, r := range l.replicas {
		s := *r.probeResult.Load()
		s.Model, s.Adapter = name, name
		s.id.Model, s.id.Adapter = name, name
		r.probeResult.Store(&s)
	}
}
