package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"focus/cmd/internal/job"
	"focus/policy"
	"focus/rollout"
)

// ownerPolicy is the policy of the coordinator. Its pauses and its new weights reach the policies of the workers.
type ownerPolicy struct {
	policy.Policy
	owner *Owner
}

func (s ownerPolicy) Abilities() policy.Abilities {
	can := s.Policy.Abilities()
	can.Backend = ownerBackend{Backend: can.Control(), owner: s.owner, version: s.Version}
	return can
}

// ownerBackend tells the workers of each change that it makes to the coordinator's backend.
type ownerBackend struct {
	policy.Backend
	owner   *Owner
	version func() rollout.PolicyVersion
}

// announce tells the workers that the weights have a new version.
func (b ownerBackend) announce(v rollout.PolicyVersion) {
	now := trainedOf(b.Backend)
	b.owner.order(func(all *orders) {
		all.Updates++
		all.Version = v
		all.Trained = now
	})
}

func (b ownerBackend) Train(ctx context.Context, v rollout.PolicyVersion) error {
	err := b.Backend.Train(ctx, v)
	if !errors.Is(err, policy.ErrUnimplemented) {
		b.announce(b.version())
	}
	return err
}

func (b ownerBackend) SetVersion(v rollout.PolicyVersion) error {
	if err := b.Backend.SetVersion(v); err != nil {
		return err
	}
	b.announce(v)
	return nil
}

func (b ownerBackend) CheckUpdate() error {
	err := b.Backend.CheckUpdate()
	if _, managed := b.Servers(); managed {
		b.announce(b.version()) // a server that fails the check loses its proof
	}
	return err
}

// Reload does not pause the workers: the version stays, and they use these servers only with their new proofs.
func (b ownerBackend) Reload(ctx context.Context, folder string, unchanged func() error) error {
	err := b.Backend.Reload(ctx, folder, unchanged)
	b.announce(b.version()) // after an error too, because some servers may have the weights
	return err
}

// Pause pauses the workers, and then the policy of the owner.
func (b ownerBackend) Pause(ctx context.Context) (func(), error) {
	resumeWorkers, err := b.owner.pause(ctx)
	if err != nil {
		return nil, err
	}
	return job.PauseWithin(ctx, b.Backend, resumeWorkers)
}

// LoadWeights pauses the workers, so that no token of the new weights gets the old version.
func (b ownerBackend) LoadWeights(ctx context.Context, folder string, v rollout.PolicyVersion) error {
	resume, err := b.owner.pause(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", policy.ErrWeightsKept, err)
	}
	defer resume()
	if err := b.Backend.LoadWeights(ctx, folder, v); err != nil {
		return err
	}
	// Servers have the weights now, and the workers need only their name.
	if _, managed := b.Servers(); managed {
		b.announce(v)
		return nil
	}
	return b.owner.sendCheckpoint(folder, v)
}

// sendCheckpoint gives new weights to workers that run the model themselves, and deletes the copy of the last ones.
func (o *Owner) sendCheckpoint(folder string, v rollout.PolicyVersion) error {
	files, err := o.store.putModel(job.Model{Folder: folder, Weights: true})
	if err != nil {
		return err
	}
	var old, needed []file
	o.order(func(all *orders) {
		old = all.Checkpoint
		needed = files
		if o.play != nil {
			needed = slices.Concat(files, o.play.welcome.Model, o.play.welcome.Files)
			for _, teacher := range o.play.welcome.TeacherFiles {
				needed = append(needed, teacher...)
			}
		}
		all.Updates++
		all.Version = v
		all.Checkpoint = files
	})
	for _, f := range old {
		if !slices.ContainsFunc(needed, func(n file) bool { return n.SHA256 == f.SHA256 }) {
			err = errors.Join(err, os.RemoveAll(o.store.path(f.SHA256)))
		}
	}
	return err
}

// trained is what the owner knows about the weights of a trainer, and the owner's machine.
type trained struct {
	Lineage policy.Lineage
	Host    string
}

// trainedOf returns nil for a policy without servers or without a trainer.
func trainedOf(backend policy.Backend) *trained {
	l := backend.Lineage()
	if l.Training == nil {
		return nil
	}
	l.First.Logprobs, l.Newest.Logprobs = nil, nil // they would be in every answer to a report
	host, _ := os.Hostname()                       // as on the worker
	return &trained{l, host}
}

// applyTo gives the owner's proofs to the policy of a worker. It fails if no server of the worker has taken
// the weights, because its tasks would wait for an update that waits for them.
func (t trained) applyTo(backend policy.Backend, host string) error {
	l := t.Lineage
	l.Training = new(*l.Training)
	l.Training.Proofs = maps.Clone(l.Training.Proofs)
	// On another machine, localhost:8000 is another server, of which the owner's proof says nothing.
	maps.DeleteFunc(l.Training.Proofs, func(url, _ string) bool { return host != t.Host && local.MatchString(url) })
	backend.Inherit(l)
	var urls []string
	servers, _ := backend.Servers()
	for _, s := range servers {
		if s.State == policy.ServerLeft {
			continue
		}
		// A stale server that has once taken the weights has restarted, and the owner waits for it too.
		hasProof := l.Training.Everyone != "" || l.Training.Proofs[s.URL] != ""
		if s.State != policy.ServerStale || hasProof {
			return nil
		}
		urls = append(urls, s.URL)
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(t.Lineage.Training.Proofs)), func(proof string) bool { return proof != "" }) {
		return nil // the trainer has to send them again anyway
	}
	return fmt.Errorf("%s may lack the weights %s, because only the coordinator's servers are sure to get an update: list all servers in the job, by addresses that hold on every machine", strings.Join(urls, ", "), l.Name)
}

// pause returns when each worker has paused or is lost. One that is lost may go on sampling under the
// old name of the weights, so nothing of it counts until it has joined anew.
func (o *Owner) pause(ctx context.Context) (resume func(), err error) {
	o.order(func(all *orders) {
		all.Epoch++
		all.Paused = true
	})
	resume = func() {
		o.order(func(all *orders) {
			all.Epoch++
			all.Paused = false
		})
	}
	err = o.await(ctx, func() bool {
		behind := func(m *member) bool { return m.Epoch < o.orders.Epoch }
		if !o.orders.Over && slices.ContainsFunc(o.live(), behind) {
			return false
		}
		for _, m := range o.members {
			if behind(m) {
				m.missedPause = true
			}
		}
		return true
	})
	if err != nil {
		resume()
		return nil, err
	}
	return resume, nil
}
