package server

import (
	"context"
	"slices"
	"sync"

	"focus/policy"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// setVersion records that the servers have loaded new weights, and gives those a version. The servers must have
// dropped their encoded images before.
func (u *updateTracker) setVersion(v rollout.PolicyVersion) {
	if u.served.newest.Load().training != nil {
		u.adoptTrainerUpdate(string(v), &policy.Training{Update: update.NewMark(), Proofs: map[string]string{}})
		return
	}
	var group sync.WaitGroup
	for _, r := range slices.DeleteFunc(u.fleet.all(), u.fleet.isDown) {
		group.Go(func() { u.observer.ejectIfSilent(r) })
	}
	group.Wait()
	u.fleet.change(func(l *ledger) { l.nameWeights(v) })
}

// adoptTrainerUpdate makes name the newest weights, after a trainer has sent them to its servers itself.
// Each process that was there all the time gets a proof. t has the proofs that are known already.
func (u *updateTracker) adoptTrainerUpdate(name string, t *policy.Training) {
	earlier := u.statesBeforeUpdate()
	var folderMu sync.Mutex
	hasNewFolder := map[*replica]bool{}
	states := u.observer.observeAll(u.background.ctx, u.fleet.ownParticipants(), func(ctx context.Context, r *replica) (observedState, error) {
		s, err := u.observer.readState(ctx, r)
		if err != nil || !u.hasNewRoot(ctx, r) {
			return s, err
		}
		// The trainer has started the server again with a new checkpoint. That restart is the update itself, so the
		// label of the server's weights gets a random mark. A later restart loses the mark, and so can be recognised.
		folderMu.Lock()
		hasNewFolder[r] = true
		folderMu.Unlock()
		return u.mark(ctx, r, s)
	})
	u.fleet.change(func(l *ledger) { l.adoptTrainerUpdate(name, t, earlier, states, hasNewFolder) })
}

// statesBeforeUpdate returns the states that the replicas had at the start of the trainer's pause. Without a pause, it
// returns their last known states.
func (u *updateTracker) statesBeforeUpdate() map[*replica]observedState {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.atPause != nil {
		return u.atPause
	}
	var last map[*replica]observedState
	u.fleet.read(func(l *ledger) { last = l.statesOfUp() })
	return last
}

// hasNewRoot reports whether a replica was started with a folder that it has never had before. A trainer can update
// weights by such a restart. The result is always false for a router, for a server with an adapter, and for SGLang,
// which reports the folder of its last update.
func (u *updateTracker) hasNewRoot(ctx context.Context, r *replica) bool {
	s := r.probeResult.Load()
	if !s.showsRoot() {
		return false
	}
	root, err := dialect.Root(ctx, r.conn, s.id.Model)
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.roots == nil {
		u.roots = map[*replica][]string{}
	}
	if len(u.roots[r]) == 0 {
		u.roots[r] = []string{s.id.Root}
	}
	if err != nil || root == "" || slices.Contains(u.roots[r], root) {
		return false
	}
	u.roots[r] = append(u.roots[r], root)
	return true
}
