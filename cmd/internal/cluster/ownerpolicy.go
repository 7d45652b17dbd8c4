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
	can.Pause = s.pause
	if can.LoadWeights != nil {
		can.LoadWeights = s.load
	}
	if reload := can.Reload; reload != nil {
		// The workers need no pause: the version stays, and they use these servers only with their new proofs.
		can.Reload = func(ctx context.Context, folder string, unchanged func() error) error {
			defer func() { s.announce(s.Version()) }() // after an error too, because some servers may have the weights
			return reload(ctx, folder, unchanged)
		}
	}
	if name := can.SetVersion; name != nil {
		can.SetVersion = func(v rollout.PolicyVersion) {
			name(v)
			s.announce(v)
		}
	}
	if check := can.CheckUpdate; check != nil {
		can.CheckUpdate = func() error {
			defer func() { s.announce(s.Version()) }() // a server that fails the check loses its proof
			return check()
		}
	}
	if train := can.Train; train != nil {
		can.Train = func(ctx context.Context, v rollout.PolicyVersion) error {
			defer func() { s.announce(s.Version()) }()
			return train(ctx, v)
		}
	}
	return can
}

// announce tells the workers that the weights have a new version.
func (s ownerPolicy) announce(v rollout.PolicyVersion) {
	now := trainedOf(s.Policy.Abilities())
	s.owner.order(func(all *orders) {
		all.Updates++
		all.Version = v
		all.Trained = now
	})
}

// pause pauses the workers, and then the policy of the owner.
func (s ownerPolicy) pause(ctx context.Context) (func(), error) {
	resumeWorkers, err := s.owner.pause(ctx)
	pause := s.Policy.Abilities().Pause
	if err != nil || pause == nil {
		return resumeWorkers, err
	}
	resumeOwn, err := pause(ctx)
	if err != nil {
		resumeWorkers()
		return nil, err
	}
	return func() {
		resumeOwn()
		resumeWorkers()
	}, nil
}

// load loads new weights. The workers pause for it, so that no token of the new weights gets the old version.
func (s ownerPolicy) load(ctx context.Context, folder string, v rollout.PolicyVersion) error {
	o := s.owner
	can := s.Policy.Abilities()
	resume, err := o.pause(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", policy.ErrWeightsKept, err)
	}
	defer resume()
	if err := can.LoadWeights(ctx, folder, v); err != nil {
		return err
	}
	// Servers have the weights now, and the workers need only their name.
	if can.Servers != nil {
		s.announce(v)
		return nil
	}
	return o.sendCheckpoint(folder, v)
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
func trainedOf(can policy.Abilities) *trained {
	if can.Lineage == nil {
		return nil
	}
	l := can.Lineage()
	if l.Training == nil {
		return nil
	}
	l.First.Logprobs, l.Newest.Logprobs = nil, nil // they would be in every answer to a report
	host, _ := os.Hostname()                       // as on the worker
	return &trained{l, host}
}

// applyTo gives the owner's proofs to the policy of a worker. It fails if no server of the worker has taken
// the weights, because its tasks would wait for an update that waits for them.
func (t trained) applyTo(can policy.Abilities, host string) error {
	l := t.Lineage
	l.Training = new(*l.Training)
	l.Training.Proofs = maps.Clone(l.Training.Proofs)
	// On another machine, localhost:8000 is another server, of which the owner's proof says nothing.
	maps.DeleteFunc(l.Training.Proofs, func(url, _ string) bool { return host != t.Host && local.MatchString(url) })
	can.Inherit(l)
	var urls []string
	for _, s := range can.Servers() {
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
