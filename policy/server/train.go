package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"focus/internal/fault/notice"
	"focus/policy"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// updateTracker follows the changes of the weights that others make: a trainer, a caller of [Policy.SetVersion], or the
// owner of a training. It asks and marks the replicas, and then tells the ledger what it has found.
type updateTracker struct {
	fleet      *fleet
	served     *servedModel
	observer   *observer
	prober     *prober
	flusher    *pictureFlusher
	background *background
	warnings   *notice.Channel

	// mu guards the rest. The fleet's lock may be taken under it, but not the other way round.
	mu sync.Mutex
	// atPause has the state of each replica at the start of the trainer's pause. It is nil outside a pause.
	atPause map[*replica]observedState
	// roots has every folder with which a replica is known to have been started.
	roots map[*replica][]string
}

// train begins a training: it finds out which weights the servers have, and records how to recognise each process that
// has them. It returns an error if all servers have the weights of an earlier training.
func (u *updateTracker) train(ctx context.Context, version rollout.PolicyVersion) error {
	all := u.fleet.all()
	u.warnOfExternalCache(all)
	u.noteRoots(all)
	name := string(version)
	states := u.observer.observeAll(ctx, all, u.observer.readState)
	label, errEarlierTraining := u.startLabel(all, states, name)
	t := &policy.Training{Proofs: map[string]string{}}
	switch {
	case errEarlierTraining != nil:
		// The trainer gets this error and generates no rollout before an update, so no reply needs a proof.
		t.Everyone = byNothing
	case name == "" || name == "0" || name == label:
		// The training begins with the weights that the servers were started with. A server that restarts
		// has those again, so it needs no proof of its own.
		t.Everyone = byFirst + label
	default:
		// The training begins at, say, step 40, whose weights were sent to the servers before. A restart
		// would lose them, so each process gets its own proof below.
	}
	marked := u.observer.observeAll(ctx, slices.Collect(maps.Keys(states)), func(ctx context.Context, r *replica) (observedState, error) {
		s := states[r]
		l := s.Label
		if t.Everyone == "" && l.Name == label && l.Mark == "" {
			l.Mark = update.NewMark()
		}
		return u.setFirstLabel(ctx, r, s, l)
	})
	if errEarlierTraining == nil && label != "" && name != "" && name != label {
		u.warnings.WarnEach(notice.WeightsUnproven, fmt.Sprintf("the servers call their weights %q, and this training calls them %q. If they are not yours, load yours with update_weights before the first batch", label, name))
	}
	u.fleet.change(func(l *ledger) { l.beginTraining(t, name, label, marked) })
	return errEarlierTraining
}

// warnOfExternalCache warns if a server keeps its KV cache in a store that an update may not empty. vLLM reports
// success even if its connector cannot be emptied (vLLM 0.32.0, reset_connector_cache in v1/core/sched/scheduler.py).
func (u *updateTracker) warnOfExternalCache(all []*replica) {
	i := slices.IndexFunc(all, func(r *replica) bool { return r.probeResult.Load().ExternalCache })
	if i < 0 {
		return
	}
	u.warnings.WarnEach(notice.WeightsUnproven, fmt.Sprintf("server %s offloads its KV cache through a connector or a store that focus may be unable to empty. "+
		"Unless that follows cache_salt, rollouts after an update read the cache of older weights; `focus help models` has flags that are safe", all[i].conn.Name))
}

// setFirstLabel gives a replica its label at the start of a training. It does so even if the replica has that label
// already, to warn early of a server that can give no proof.
func (u *updateTracker) setFirstLabel(ctx context.Context, r *replica, s observedState, l update.Label) (observedState, error) {
	s, takesLabels, err := u.observer.relabel(ctx, r, s, l)
	switch {
	case err != nil:
		return s, err
	case takesLabels && l.Mark != "" && s.Mark == "":
		// The server has just restarted, or several servers share its address. It gets no proof.
		return s, errLabelLost
	case !takesLabels && s.started == "" && !r.probeResult.Load().hosted():
		warnOfNoProof(u.warnings, r)
	}
	return s, nil
}

// fromEarlierTraining reports whether a state shows weights that an earlier training has left on a server. Their label
// then says that they are trained, or is another step number than name, with which the new training begins.
func fromEarlierTraining(s observedState, name string) bool {
	// A server with "12" at the start of a training at "0" would give rows of step 12 the version 0. A name
	// such as "base" can be the user's own name for the first weights.
	isStep := s.Name != "" && strings.Trim(s.Name, "0123456789") == ""
	return s.Trained || isStep && name != "" && s.Name != name
}

// startLabel returns the servers' name for the weights with which a training begins. It fails if all servers have the
// weights of an earlier training.
func (u *updateTracker) startLabel(all []*replica, states map[*replica]observedState, name string) (string, error) {
	var labels []string
	var errEarlierTraining error
	for _, r := range all {
		if s, ok := states[r]; ok && fromEarlierTraining(s, name) {
			errEarlierTraining = cmp.Or(errEarlierTraining, fmt.Errorf("server %s has weights that an earlier training has left there (%s)", r.conn.Name, s.Label))
		} else if ok {
			labels = append(labels, s.Name)
		}
	}
	// If the servers disagree, the trainer's own name wins, then the newest weights that the policy knows, and then
	// the first server. Servers with another name get no work.
	probed := u.served.newest.Load().label
	switch {
	case len(labels) == 0:
		return probed, errEarlierTraining
	case name != "" && slices.Contains(labels, name):
		return name, nil
	case slices.Contains(labels, probed):
		return probed, nil
	}
	return labels[0], nil
}

// markForPause makes sure that each process can be recognised after a pause, and that a later training
// knows that its weights may have changed. The mark is written before the trainer sends weights: afterwards
// it could reach a process that has just restarted. The caller calls end when the pause ends.
func (u *updateTracker) markForPause(ctx context.Context) (end func()) {
	w := u.served.newest.Load()
	if w.training == nil {
		return func() {}
	}
	var undoMu sync.Mutex
	undo := map[*replica]update.Label{}
	states := u.observer.observeAll(ctx, u.fleet.ownParticipants(), func(ctx context.Context, r *replica) (observedState, error) {
		s, err := u.observer.readState(ctx, r)
		if err != nil {
			return s, err
		}
		u.hasNewRoot(ctx, r) // this notes the present folder, so only one that appears during the pause is new
		recognisable := false
		u.fleet.change(func(l *ledger) { recognisable = l.recordAtPause(r, s, w) })
		if recognisable {
			return s, nil
		}
		now, err := u.mark(ctx, r, s)
		if now.Trained && now.Name == s.Name && proof(w.training.Everyone).is(byFirst) {
			undoMu.Lock()
			undo[r] = s.Label
			undoMu.Unlock()
		}
		return now, err
	})
	u.notePause(states)
	return func() {
		defer u.notePause(nil)
		if u.served.newest.Load() != w {
			// There was an update, so the marks are right.
			return
		}
		// The pause brought no update. A server with its first weights must lose the mark "trained", or the
		// proof byFirst would not hold for it and it would get no work.
		u.observer.observeAll(u.background.ctx, u.fleet.ownParticipants(), func(ctx context.Context, r *replica) (observedState, error) {
			s, err := u.observer.readState(ctx, r)
			if old, ok := undo[r]; ok && err == nil && s.Label == states[r].Label {
				s, _, err = u.observer.relabel(ctx, r, s, old)
			}
			return s, err
		})
	}
}

// notePause records the states of the replicas at the start of a trainer's pause. nil says that the pause has ended.
func (u *updateTracker) notePause(states map[*replica]observedState) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.atPause = states
}

// mark adds a mark to the label of a replica, and notes in the label that its weights are trained. s is the state that
// was just read from the replica. It tries three times.
func (u *updateTracker) mark(ctx context.Context, r *replica, s observedState) (_ observedState, err error) {
	for range 3 {
		var takes bool
		s, takes, err = u.observer.relabel(ctx, r, s, update.Label{Name: s.Name, Mark: cmp.Or(s.Mark, update.NewMark()), Trained: true})
		if err != nil || !takes || s.Trained {
			return s, err
		}
	}
	u.warnings.WarnEach(notice.WeightsUpdate, fmt.Sprintf("server %s does not keep the label of its weights, so it misses this update. If several servers share this address, list each in policy.urls", r.conn.Name))
	return s, errLabelLost
}

var errLabelLost = errors.New("has lost the label that it was just given")
