package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"focus/internal/hub"
	"focus/internal/notice"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// checkedIDs is how many ids of weightsText are used to check an update.
const checkedIDs = 72

// LoadWeights implements [policy.Abilities.LoadWeights]. It is no error if some replicas miss the
// update, as long as they get no work: a training goes on with the others.
func (p *Policy) LoadWeights(ctx context.Context, folder string, version rollout.PolicyVersion) error {
	err := p.UpdateWeights(ctx, folder, version, nil)
	if !errors.As(err, new(update.Partial)) {
		return err
	}
	p.warnings.WarnEach(notice.WeightsUpdate, err.Error())
	return nil
}

// UpdateWeights pauses every replica, loads a checkpoint, names it, resumes, and checks the result.
// It needs no probe. The error names each replica that does not have the new weights. report, which
// may be nil, gets a line about each other one.
func (p *Policy) UpdateWeights(ctx context.Context, folder string, version rollout.PolicyVersion, report func(string)) error {
	p.updating.Lock()
	defer p.updating.Unlock()
	u, err := p.newUpdate(folder, version)
	if err != nil {
		return update.Kept(err)
	}
	u.Report = report
	u.Hold = p.hold
	trained := p.weights.Load().training != nil
	if trained {
		u.OnLoaded = func(labels map[string]update.Label) { p.adoptLoaded(string(version), labels) }
	}
	err = u.Run(ctx)
	if p.watching.Load() && (err == nil || errors.As(err, new(update.Partial))) {
		if err == nil || p.pool.Len() == 0 {
			p.rejoin(ctx)
		}
		if !trained {
			p.setVersion(version)
		}
	}
	return err
}

// rejoin probes the replicas that are down at once, because they may only have lacked the weights.
// Their watchers begin anew, so that none probes a replica that has work.
func (p *Policy) rejoin(ctx context.Context) {
	var group sync.WaitGroup
	for _, r := range p.all() {
		if !p.isDown(r) {
			continue
		}
		group.Go(func() {
			p.change(func() { r.unwatch() })
			_ = p.join(ctx, r) // the watcher tries again, and reports the error
			p.change(func() {
				r.unwatch()
				if !r.left {
					p.startWatch(r)
				}
			})
		})
	}
	group.Wait()
}

// hold sends no new request until release is called. One that waited in a paused server would be sampled
// with the new weights, but count for the old ones. Requests that cannot be aborted get a second to
// reach their server, whose own pause ends them. After that, drain waits until their replies are checked.
func (p *Policy) hold(ctx context.Context) (drain, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	var resume func()
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		resume, _ = p.pause(ctx) // it fails only if it is released first
	}()
	wait := func(most time.Duration) {
		select {
		case <-drained:
		case <-time.After(most):
		}
	}
	wait(time.Second)
	return func() { wait(answerTimeout) }, func() {
		for _, r := range p.all() {
			r.aborted.Store(true) // it stays paused if its update has failed
		}
		cancel()
		<-drained
		if resume != nil {
			resume()
		}
	}
}

func (p *Policy) newUpdate(folder string, version rollout.PolicyVersion) (u update.Update, err error) {
	u = p.updateOf(p.all(), version)
	if u.AdminKey == "" && p.cfg.AdminKeyEnv != "" {
		return u, fmt.Errorf("policy.admin_key_env: the environment variable %s is not set", p.cfg.AdminKeyEnv)
	}
	u.Checkpoint, err = checkpoint.Open(folder)
	if err != nil {
		return u, err
	}
	return u, errors.Join(checkpoint.CheckVersion(version), u.Checkpoint.Fits(p.cfg.Folder), u.Checkpoint.SameVocabulary(p.Decode))
}

// updateOf returns an update of these replicas, without a checkpoint.
func (p *Policy) updateOf(replicas []*replica, version rollout.PolicyVersion) update.Update {
	u := update.Update{
		Version: version, Model: p.cfg.Folder, Adapter: cmp.Or(p.namedAdapter(), p.cfg.Model), AdminKey: os.Getenv(p.cfg.AdminKeyEnv),
		Locate: p.locateModel, History: &p.updates, Warnings: p.warnings,
	}
	for _, r := range replicas {
		u.Servers = append(u.Servers, r.conn)
	}
	u.Connect = func(address string) (*dialect.Conn, error) {
		conn, err := dialect.NewConn(address, p.rt)
		if err != nil {
			return nil, err
		}
		return conn.WithKey(p.key), nil
	}
	if ids := p.Encode(weightsText); !p.cfg.TrustWeights {
		u.Text = ids[:min(len(ids), checkedIDs)]
	}
	return u
}

// locateModel returns the folder with the config.json of a model that a server names, or "".
func (p *Policy) locateModel(ctx context.Context, name string) string {
	if name == p.cfg.Tokenizer {
		return p.cfg.Folder
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	folder, _ := hub.Tokenizer(ctx, name, nil) // it may be a folder of another machine
	return folder
}
