package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"focus/internal/client/weightfiles"
	"focus/internal/fault/notice"
	"focus/policy/internal/checkpoint"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// checkedIDs is how many ids of the fixed text weightsText are scored to check an update of the weights.
const checkedIDs = 72

// weightLoader loads checkpoints into the servers, and checks updates of the weights. It runs one of these at a time.
type weightLoader struct {
	fleet      *fleet
	model      *localModel
	served     *servedModel
	pauser     *pauser
	monitor    *monitor
	tracker    *updateTracker
	background *background
	network    network
	warnings   *notice.Channel
	// modelName is [Config.Model], adminKeyEnv is [Config.AdminKeyEnv], and trustWeights is [Config.TrustWeights].
	modelName, adminKeyEnv string
	trustWeights           bool

	// updating is held during an update and during its check. It is taken before any other lock. An update takes it
	// before its own pause, but the check of a trainer's update takes it inside the trainer's pause.
	updating sync.Mutex
	history  update.History
	// lastTook is the duration of the last update that some server has taken.
	lastTook time.Duration
	// guard is the check of [policy.Backend.GuardUpdates], or nil.
	guard func() error
	// lastWasAdapter says that the last checkpoint of a training was a LoRA adapter. mixedKinds says that an earlier
	// update was, or may have been, of the other kind.
	lastWasAdapter, mixedKinds bool
}

func (wl *weightLoader) setGuard(check func() error) {
	wl.updating.Lock()
	defer wl.updating.Unlock()
	wl.guard = check
}

// loadWeights implements [Policy.LoadWeights]. It updates the weights, and only warns if some replicas miss the
// update.
func (wl *weightLoader) loadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	err := wl.updateWeights(ctx, folder, version, nil)
	if !errors.As(err, new(update.Partial)) {
		return err
	}
	wl.warnings.WarnEach(notice.WeightsUpdate, err.Error())
	return nil
}

// updateWeights implements [Policy.UpdateWeights]. After the servers have loaded the checkpoint, it probes those that
// were down, and records the new version.
func (wl *weightLoader) updateWeights(ctx context.Context, folder string, version rollout.PolicyVersion, report func(string)) error {
	wl.updating.Lock()
	defer wl.updating.Unlock()
	u, err := wl.newUpdate(folder, version)
	if err != nil {
		return update.Kept(err)
	}
	w := weights{label: string(version), name: string(version)}
	if stamp := weightfiles.StampOf(folder); stamp != "" {
		u.Unchanged = func() error { return stamp.Check(folder) }
		w.files = update.Files(string(stamp) + " " + u.Checkpoint.Folder)
	}
	u.Report = report
	u.Hold = wl.pauser.holdRequests
	began := time.Now()
	trained := wl.served.newest.Load().training != nil
	if trained {
		err = wl.updateTraining(ctx, u, w)
	} else {
		err = u.Run(ctx)
	}
	if wl.served.probed.Load() && isTaken(err) {
		wl.lastTook = time.Since(began)
		if err == nil || wl.fleet.pool.Len() == 0 {
			wl.monitor.rejoin(ctx)
		}
		if !trained {
			wl.tracker.setVersion(version)
		}
	}
	return err
}

// isTaken reports whether the job can go on with the weights of an update that has ended with err.
func isTaken(err error) bool { return err == nil || errors.As(err, new(update.Partial)) }

// updateTraining runs an update under a trainer, and makes w the newest weights. It tries the sick replicas only if no
// other one has taken the weights.
func (wl *weightLoader) updateTraining(ctx context.Context, u update.Update, w weights) error {
	in, out := wl.fleet.participants()
	tried, adopted := in, false
	u.OnLoaded = func(labels map[string]update.Label) {
		wl.noteKind(u.Checkpoint)
		if !wl.mixedKinds {
			w.unchanged = u.Unchanged
		}
		wl.fleet.change(func(l *ledger) { l.adoptLoaded(&w, tried, labels) })
		adopted = true
	}
	var err error
	if len(in) > 0 {
		u.Servers = connsOf(in)
		err = u.Run(ctx)
	}
	if adopted || len(out) == 0 {
		return err
	}
	wl.fleet.stopReloads()
	if err != nil {
		// One that has not answered its last load would only delay the error, or the next try of the others.
		out = slices.DeleteFunc(out, func(r *replica) bool { return wl.fleet.lateLoads.Has(r.conn.Name) })
		u.TimeLimit = update.Patience(wl.lastTook)
	}
	if len(out) == 0 {
		return err
	}
	tried = slices.Concat(in, out)
	u.Servers = connsOf(out)
	errOfSick := u.Run(ctx)
	switch {
	case err == nil:
		return errOfSick
	case isTaken(errOfSick):
		return update.Partial{Err: errors.Join(err, errOfSick)}
	}
	// The healthy replicas say who is to blame: a sick one refuses good checkpoints, and is silent about bad ones.
	return err
}

func (wl *weightLoader) newUpdate(folder string, version rollout.PolicyVersion) (u update.Update, err error) {
	u = wl.updateOf(wl.fleet.all(), version)
	if u.AdminKey == "" && wl.adminKeyEnv != "" {
		return u, fmt.Errorf("policy.admin_key_env: the environment variable %s is not set", wl.adminKeyEnv)
	}
	u.Checkpoint, err = checkpoint.Open(folder)
	if err != nil {
		return u, err
	}
	return u, errors.Join(checkpoint.CheckVersion(version), u.Checkpoint.Fits(wl.model.folder), u.Checkpoint.SameVocabulary(wl.model.chat().Decode))
}

// updateOf returns the settings for an update of the weights of these replicas. The caller adds a checkpoint if it
// needs one.
func (wl *weightLoader) updateOf(replicas []*replica, version rollout.PolicyVersion) update.Update {
	u := update.Update{
		Version: version, Model: wl.model.folder, Adapter: cmp.Or(wl.served.namedAdapter(), wl.modelName), AdminKey: os.Getenv(wl.adminKeyEnv),
		Locate: wl.model.locateModel, History: &wl.history, Warnings: wl.warnings, Connect: wl.network.connect, Guard: wl.guard,
		Servers: connsOf(replicas), Late: &wl.fleet.lateLoads,
	}
	if ids := wl.model.chat().Encode(weightsText); !wl.trustWeights {
		u.Text = ids[:min(len(ids), checkedIDs)]
	}
	return u
}

// observeFirstWeights records what the servers show of their weights at the start of a training. The first update is
// compared with that.
func (wl *weightLoader) observeFirstWeights(ctx context.Context) {
	if wl.trustWeights {
		return
	}
	wl.updating.Lock()
	defer wl.updating.Unlock()
	// A server may fail a health check while it hashes its weights.
	resume, err := wl.pauser.pause(ctx)
	if err != nil {
		return
	}
	defer resume()
	wl.updateOfWorking().Begin(ctx)
}

// checkUpdate implements [policy.Backend.CheckUpdate].
func (wl *weightLoader) checkUpdate() error {
	if wl.trustWeights {
		return nil
	}
	wl.updating.Lock()
	defer wl.updating.Unlock()
	u := wl.updateOfWorking()
	u.OnFailed = func(address string, why error) {
		wl.fleet.change(func(l *ledger) {
			for _, r := range l.listed() {
				if r.conn.Name == address {
					l.expelAndWarn(r, why)
				}
			}
		})
	}
	return u.CheckSent(wl.background.ctx)
}

// updateOfWorking returns the settings for checking the weights of the replicas that get work. The others are known to
// lack the weights, so they may differ.
func (wl *weightLoader) updateOfWorking() update.Update {
	return wl.updateOf(wl.fleet.workingReplicas(), wl.served.version())
}
