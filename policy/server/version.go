package server

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// weights are the newest weights of the pool.
type weights struct {
	// label is what the servers call them, and name what the user does. Both may be empty.
	label, name string
	// first says that the probe has found them, so that their logprobs are known.
	first bool
	// training is set if a trainer says which weights are the newest. Then label is the name, unless
	// that is empty. Policy.mu guards its proofs.
	training *policy.Training
}

// Version names the newest weights.
func (p *Policy) Version() rollout.PolicyVersion {
	w := p.weights.Load()
	return p.versionOf(w, w.label)
}

// versionOf returns the version for a server's label: NAME or NAME+ADAPTER, and the model for
// weights without a name.
func (p *Policy) versionOf(w *weights, label string) rollout.PolicyVersion {
	s := p.server.Load()
	switch {
	case label == w.label && w.name != "":
		// The user's name is only for the newest weights. A span with another label keeps that label.
		label = w.name
	case label == "":
		return rollout.PolicyVersion(s.Model)
	}
	if s.Adapter != "" && !strings.HasSuffix(label, "+"+s.Adapter) {
		label += "+" + s.Adapter
	}
	return rollout.PolicyVersion(label)
}

// salt returns the cache salt for requests to w, or "".
func (p *Policy) salt(w *weights) string {
	if !p.cfg.CacheSalt || w.label == "" && w.name == "" {
		return ""
	}
	if w.training != nil {
		// A trainer can use a name twice, and the second weights must not read the cache of the first.
		return dialect.Salt(p.versionOf(w, w.label) + rollout.PolicyVersion(w.training.Update))
	}
	return dialect.Salt(p.versionOf(w, w.label))
}

// SetVersion names the new weights. Call it after the servers have loaded them. It first asks each
// server for its own name for them, so that one which missed the update gets no work.
func (p *Policy) SetVersion(v rollout.PolicyVersion) {
	p.dropEncodedPictures()
	p.setVersion(v)
}

// setVersion is SetVersion for servers that have emptied their caches.
func (p *Policy) setVersion(v rollout.PolicyVersion) {
	if p.weights.Load().training != nil {
		p.adoptTrainerUpdate(string(v), &policy.Training{Update: update.NewMark(), Proofs: map[string]string{}})
		return
	}
	var group sync.WaitGroup
	for _, r := range slices.DeleteFunc(p.all(), p.isDown) {
		group.Go(func() { p.ejectIfSilent(r) })
	}
	group.Wait()
	p.change(func() {
		w := &weights{label: p.weights.Load().label, name: string(v)}
		anyAnswered := false
		for _, r := range p.replicas {
			if r.down != nil || r.left {
				continue
			}
			anyAnswered = true
			// If one server has the label "v2", then that is the label of v2, and servers without it are stale.
			if r.observed.Name == w.name && v != "" {
				w.label = r.observed.Name
			}
		}
		p.adopt(w)
		// If the label did not change to the new name, it cannot show later who has the weights. A server that
		// is away now is then taken to lack them. But if all are away, they are probably being started with them.
		for _, r := range p.replicas {
			away := r.down != nil || r.left
			r.missedUpdate = away && anyAnswered && w.label != w.name
		}
	})
}

// ejectIfSilent asks r for its label, or checks its health if it has none. It ejects r if that fails.
func (p *Policy) ejectIfSilent(r *replica) {
	ask := func() error {
		_, err := p.askWeights(p.life, r)
		return err
	}
	if !r.probeResult.Load().NamesWeights && p.watching.Load() {
		ask = func() error { return r.check(p.life) }
	}
	if err := p.retryBriefly(p.life, ask); err != nil {
		p.eject(r, err)
	}
}

// adopt makes w the newest weights. The caller holds p.mu.
func (p *Policy) adopt(w *weights) {
	p.pictures.updates.Add(1)
	p.weights.Store(w)
	p.labels[w.label] = true
	p.pool.Flushed()
}

// observe records the present state of r, and what follows from it. The caller holds p.mu.
func (p *Policy) observe(r *replica, s observedState) {
	if w := p.weights.Load(); w.training != nil {
		// Only the trainer makes new weights. No label does.
		w.acceptManualReload(r, s)
	} else if p.isUpdate(r, s.Name) {
		p.adopt(&weights{label: s.Name})
	}
	// A new label shows that it was loaded since, and from now on its label decides.
	r.missedUpdate = r.missedUpdate && s.Name == r.observed.Name
	r.record(s, p.weights.Load())
}

// isUpdate reports whether the label that r has now is that of newer weights. If so, all replicas without
// this label get no work.
func (p *Policy) isUpdate(r *replica, label string) bool {
	newest := p.weights.Load().label
	up := r.down == nil
	switch {
	case label == newest, up && label == r.observed.Name:
		// Nothing has changed.
		return false
	case label == "":
		// This is what a restart looks like.
		return false
	case up && r.observed.Name == newest && !r.probeResult.Load().Router:
		// It had the newest weights and was never away, so somebody has loaded these: also a step back from
		// v5 to v3. A router can show that just by asking another worker.
		return true
	case p.labels[label], olderThan(label, newest):
		// It shows v3 while the others have v5, as after a restart with an old checkpoint.
		return false
	}
	// A replica that returns with an unknown label can have been started with any checkpoint. It counts only
	// if its number is higher, or if no other replica works.
	return up || olderThan(newest, label) || p.pool.Len() == 0
}

var number = regexp.MustCompile(`\d+`)

// olderThan reports whether label a is certainly older than b: it is empty, or differs only by a lower number.
func olderThan(a, b string) bool {
	if a == "" {
		return b != ""
	}
	if number.ReplaceAllString(a, "0") != number.ReplaceAllString(b, "0") {
		return false // "sft-9" and "step-10" have no order
	}
	// With zeros in front, "step-9" sorts before "step-10".
	padded := func(n string) string { return fmt.Sprintf("%020s", n) }
	return number.ReplaceAllStringFunc(a, padded) < number.ReplaceAllStringFunc(b, padded)
}
