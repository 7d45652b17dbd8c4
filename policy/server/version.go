package server

import (
	"fmt"
	"regexp"

	"focus/rollout"
)

// nameWeights gives the newest weights the version that the user has chosen, when no trainer is attached.
func (l *ledger) nameWeights(v rollout.PolicyVersion) {
	w := &weights{label: l.served.newest.Load().label, name: string(v)}
	anyAnswered := false
	for _, r := range l.replicas {
		if r.down != nil || r.left {
			continue
		}
		anyAnswered = true
		// If one server has the label "v2", then that is the label of v2, and servers without it are stale.
		if r.observed.Name == w.name && v != "" {
			w.label = r.observed.Name
		}
	}
	l.adopt(w)
	// If the label did not change to the new name, it cannot show later which servers have the new weights. A server
	// that is away now is then taken to lack them. But if all are away, they are probably being started with them.
	for _, r := range l.replicas {
		away := r.down != nil || r.left
		r.missedUpdate = away && anyAnswered && w.label != w.name
	}
}

// adopt makes w the newest weights.
func (l *ledger) adopt(w *weights) {
	l.served.weightChanges.Add(1)
	l.served.newest.Store(w)
	l.labels[w.label] = true
	l.pool.Flushed()
}

// observe records what a replica has just said about its weights. Without a trainer, a new label can make those
// weights the newest. With one, it can give the replica a new proof.
func (l *ledger) observe(r *replica, s observedState) {
	if w := l.served.newest.Load(); w.training != nil {
		// Under a trainer, only its updates make new weights, and a new label does not.
		w.acceptManualReload(r, s)
		switch pr := w.proofFor(r); {
		case pr.holds(s):
			// A slow answer with the label of the update before can have looked like another training.
			r.takenOver = false
		case s.Trained && pr.holds(r.observed) && !r.probeResult.Load().Router:
			r.takenOver = true
		}
	} else if l.isUpdate(r, s.Name) {
		l.adopt(&weights{label: s.Name})
	}
	// A new label shows that the replica has loaded weights since it missed an update, so its label decides again.
	r.missedUpdate = r.missedUpdate && s.Name == r.observed.Name
	r.record(s, l.served.newest.Load())
}

// observeIfNew observes the label in a reply only if no newest weights have had it. Replies can overtake each other,
// so a slow reply of v2 that comes after one of v3 is no step back.
func (l *ledger) observeIfNew(r *replica, label string) {
	if !l.labels[label] {
		l.observe(r, observedState{Name: label})
	}
}

// isUpdate reports whether the label that a replica shows belongs to newer weights than any known ones. If so, all
// replicas without this label get no work.
func (l *ledger) isUpdate(r *replica, label string) bool {
	newest := l.served.newest.Load().label
	up := r.down == nil
	switch {
	case label == newest, up && label == r.observed.Name:
		// Nothing has changed.
		return false
	case label == "":
		// A server that has restarted shows no label.
		return false
	case up && r.observed.Name == newest && !r.probeResult.Load().Router:
		// The replica had the newest weights and was never away, so somebody has loaded others on purpose. That holds
		// even for a step back from v5 to v3. A router is left out, because it can show another label just by asking
		// another worker.
		return true
	case l.labels[label], olderThan(label, newest):
		// The replica shows v3 while the others have v5, as after a restart with an old checkpoint.
		return false
	}
	// A replica that returns with an unknown label can have been started with any checkpoint. It counts only
	// if its number is higher, or if no other replica works.
	return up || olderThan(newest, label) || l.pool.Len() == 0
}

// digitRun matches a number in a label.
var digitRun = regexp.MustCompile(`\d+`)

// olderThan reports whether label a is certainly older than label b. That is so if only a is empty, or if the two
// differ only in their numbers and a has the lower one.
func olderThan(a, b string) bool {
	if a == "" {
		return b != ""
	}
	if digitRun.ReplaceAllString(a, "0") != digitRun.ReplaceAllString(b, "0") {
		return false // "sft-9" and "step-10" have no order
	}
	// With zeros in front, "step-9" sorts before "step-10".
	padded := func(n string) string { return fmt.Sprintf("%020s", n) }
	return digitRun.ReplaceAllStringFunc(a, padded) < digitRun.ReplaceAllStringFunc(b, padded)
}
