package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"focus/internal/notice"
	"focus/policy/internal/checkpoint"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// checkedIDs is how many ids of weightsText are used to check an update.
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
	// modelName is [Config.Model]. The other two are the settings of the same names in [Config].
	modelName, adminKeyEnv string
	trustWeights           bool

	// updating is held during an update and during its check. It is taken before any other lock, and before a pause.
	updating sync.Mutex
	history  update.History
}

// loadWeights is updateWeights for a training: replicas that miss the update cause only a warning.
func (wl *weightLoader) loadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	err := wl.updateWeights(ctx, folder, version, nil)
	if !errors.As(err, new(update.Partial)) {
		return err
	}
	wl.warnings.WarnEach(notice.WeightsUpdate, err.Error())
	return nil
}

// updateWeights pauses every replica, loads a checkpoint, names it, resumes, and checks the result.
// It needs no probe. The error names each replica that does not have the new weights. report, which
// may be nil, gets a line about each other one.
func (wl *weightLoader) updateWeights(ctx context.Context, folder string, version rollout.PolicyVersion, report func(string)) error {
	wl.updating.Lock()
	defer wl.updating.Unlock()
	u, err := wl.newUpdate(folder, version)
	if err != nil {
		return update.Kept(err)
	}
	u.Report = report
	u.Hold = wl.pauser.hold
	trained := wl.served.newest.Load().training != nil
	if trained {
		u.OnLoaded = func(labels map[string]update.Label) {
			wl.fleet.change(func(l *ledger) { l.adoptLoaded(string(version), labels) })
		}
	}
	err = u.Run(ctx)
	if wl.served.probed.Load() && (err == nil || errors.As(err, new(update.Partial))) {
		if err == nil || wl.fleet.pool.Len() == 0 {
			wl.monitor.rejoin(ctx)
		}
		if !trained {
			wl.tracker.setVersion(version)
		}
	}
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

// updateOf returns an update of these replicas, without a checkpoint.
func (wl *weightLoader) updateOf(replicas []*replica, version rollout.PolicyVersion) update.Update {
	u := update.Update{
		Version: version, Model: wl.model.folder, Adapter: cmp.Or(wl.served.namedAdapter(), wl.modelName), AdminKey: os.Getenv(wl.adminKeyEnv),
		Locate: wl.model.locateModel, History: &wl.history, Warnings: wl.warnings, Connect: wl.network.connect,
	}
	for _, r := range replicas {
		u.Servers = append(u.Servers, r.conn)
	}
	if ids := wl.model.chat().Encode(weightsText); !wl.trustWeights {
		u.Text = ids[:min(len(ids), checkedIDs)]
	}
	return u
}

// observeFirstWeights notes what the first update of a training is compared with.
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

// checkUpdate implements [policy.Abilities.CheckUpdate].
func (wl *weightLoader) checkUpdate() error {
	if wl.trustWeights {
		return nil
	}
	wl.updating.Lock()
	defer wl.updating.Unlock()
	return wl.updateOfWorking().CheckSent(wl.background.ctx)
}

// updateOfWorking leaves out the servers that are known to lack the weights. They get no work, so they may differ.
func (wl *weightLoader) updateOfWorking() update.Update {
	return wl.updateOf(wl.fleet.workingReplicas(), wl.served.version())
}
