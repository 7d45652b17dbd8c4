package server

import (
	"cmp"
	"fmt"
	"strings"

	"focus/internal/fault/notice"
	update "focus/policy/internal/weights"
)

// observedState is what a replica has said about itself at one moment.
type observedState struct {
	update.Label
	// started is the time at which the replica's process began. It is empty if that is not known.
	started string
}

// restarted reports whether the later state now certainly comes from another process, because the start times differ.
func (s observedState) restarted(now observedState) bool {
	return s.started != "" && now.started != "" && s.started != now.started
}

// proof says how to recognise the server process that took an update. Its text is a kind, such as "mark:", and then a
// value. The empty proof holds for no process. Proofs are stored with a run and sent to workers, so their text must
// not change.
type proof string

const (
	// byMark recognises a process by the random mark in its label.
	byMark = "mark:"
	// byName recognises a process by a name that the trainer has given its weights, and that a restart would lose.
	byName = "name:"
	// byStart recognises a process by its start time and the name of its weights.
	byStart = "start:"
	// byFirst accepts any process that shows the name of the weights with which all servers were started, because a
	// restart loads those weights again.
	byFirst = "first:"
	// byWord and byNothing are no real proofs: the policy believes the trainer that the server has its
	// weights. byWord has the server's name for them, and byNothing is for a server that cannot be asked for one.
	byWord    = "word:"
	byNothing = "nothing:"
)

func (pr proof) is(kind string) bool { return strings.HasPrefix(string(pr), kind) }

// weak reports whether the proof would still hold after a restart that has lost the weights.
func (pr proof) weak() bool { return pr.is(byWord) || pr.is(byNothing) }

// holds reports whether an observed state comes from the process that took the update.
func (pr proof) holds(s observedState) bool {
	switch string(pr) {
	case byMark + s.Mark, byName + s.Name, byStart + s.started + " " + s.Name, byWord + s.Name, byNothing:
		return true
	}
	// A trainer can send weights and leave their name as it is. So a server has its first weights only if
	// no training has marked it.
	return string(pr) == byFirst+s.Name && !s.Trained
}

// bestProof returns the strongest proof by which the process that showed the state s can be recognised later. The
// caller holds the fleet's lock.
func (r *replica) bestProof(s observedState) proof {
	switch {
	case s.Mark != "":
		// A restart loses the mark, and replies that name their weights show it without another request.
		return proof(byMark + s.Mark)
	case r.hasTrainerName(s):
		// A server that was started as "base" and is now "step-3" will be "base" again after a restart.
		return proof(byName + s.Name)
	case s.started != "":
		// The name would survive a restart. The start time does not, but it costs a request after a reply.
		return proof(byStart + s.started + " " + s.Name)
	case r.probeResult.Load().NamesWeights:
		// Without a start time, a restart cannot be seen. A change of the name of the weights can.
		return proof(byWord + s.Name)
	}
	return byNothing
}

// hasTrainerName reports whether the weights in an observed state have a name that the replica would not show after a
// restart. The caller holds the fleet's lock.
func (r *replica) hasTrainerName(s observedState) bool {
	found := r.probeResult.Load()
	return s.Name != "" && (found.hosted() || s.Name != r.firstName && s.Name != found.id.FirstWeights)
}

// proofFor returns the proof that a replica must show to get work with these weights of a trainer. The caller holds
// the fleet's lock.
func (w *weights) proofFor(r *replica) proof {
	return proof(cmp.Or(w.training.Proofs[r.conn.Name], w.training.Everyone))
}

// unproven returns an error if the last known state of a replica does not prove that it has these weights of a
// trainer. The caller holds the fleet's lock.
func (w *weights) unproven(r *replica) error {
	switch pr := w.proofFor(r); {
	case pr.holds(r.observed):
		return nil
	case pr == "":
		return fmt.Errorf("is not known to have taken the weights %q: it was away or has restarted; it gets work after the next update", w.label)
	case r.observed.Trained && r.observed.Name == w.label:
		return fmt.Errorf("has loaded weights named %q, and nothing proves that they are this job's. If a second job has loaded them, close it, or use job.evaluate in its place", w.label)
	}
	return fmt.Errorf("has restarted or got other weights: it calls them %q, and the trainer's are %q; it gets work after the next update, or load them with focus weights", cmp.Or(r.observed.Name, "default"), cmp.Or(w.label, "default"))
}

// acceptManualReload gives a replica a new proof if somebody has loaded the trainer's present weights into it, as with
// `focus weights` after a restart. The caller holds the fleet's lock.
func (w *weights) acceptManualReload(r *replica, now observedState) {
	pr := w.proofFor(r)
	switch {
	case pr.holds(now):
		return
	case r.observedUnder != w:
		// The replica was not seen since the update. A trainer can use a name twice, so its "step-3" may be an earlier
		// one.
		return
	case now.Trained:
		// A training has written this label, and does so before it loads. Only that training knows whether the load has
		// succeeded.
		return
	case now.Name != w.label || !r.hasTrainerName(now):
		// Only the trainer's present name, which a restart cannot give, shows that somebody has loaded the weights.
		return
	}
	// The name must have come after the update. Either the replica had another one when it was last seen, or it had
	// the proof then and has been loaded again since. For a router the second says nothing, because the two answers
	// can come from different workers.
	gotName := r.observed.Name != now.Name
	hadProof := pr.holds(r.observed) && !r.probeResult.Load().Router
	if gotName || hadProof {
		w.training.Proofs[r.conn.Name] = string(r.bestProof(now))
	}
}

// warnOfNoProof warns once that a replica could restart and lose its weights unnoticed, and says how to prevent that.
func warnOfNoProof(warnings *notice.Channel, r *replica) {
	advice := "Start vLLM with VLLM_SERVER_DEV_MODE=1, or focus serve with --allow-weights"
	switch s := r.probeResult.Load(); {
	case s.Router:
		advice = "List the router's workers in policy.urls"
	case s.Engine == "SGLang":
		advice = "Start it with --admin-api-key, and set policy.admin_key_env"
	case s.Engine != "vLLM":
		advice = "Do not let it restart by itself"
	}
	warnings.WarnEach(notice.WeightsUnproven, fmt.Sprintf("server %s can give no proof of its weights: after a quick restart, replies of its first weights would get the trainer's version. %s", r.conn.Name, advice))
}
