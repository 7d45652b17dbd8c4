package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"focus/internal/job"
	"focus/policy"
	"focus/rollout"
)

// steered is the policy of the owner. Its pauses and its weights reach those of the workers.
type steered struct {
	policy.Policy
	owner *Owner
}

func (s steered) Abilities() policy.Abilities {
	can := s.Policy.Abilities()
	if can.Pause = s.pause; can.LoadWeights != nil {
		can.LoadWeights = s.load
	}
	if name := can.SetVersion; name != nil {
		can.SetVersion = func(v rollout.PolicyVersion) {
			name(v)
			s.owner.order(func(all *orders) { all.Updates, all.Version = all.Updates+1, v })
		}
	}
	return can
}

func (s steered) pause(ctx context.Context) (func(), error) {
	workers, err := s.owner.pause(ctx)
	pause := s.Policy.Abilities().Pause
	if err != nil || pause == nil {
		return workers, err
	}
	own, err := pause(ctx)
	if err != nil {
		workers()
		return nil, err
	}
	return func() { own(); workers() }, nil
}

func (s steered) load(ctx context.Context, folder string, v rollout.PolicyVersion) error {
	o, can := s.owner, s.Policy.Abilities()
	resume, err := o.pause(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", policy.ErrWeightsKept, err)
	}
	defer resume()
	if err := can.LoadWeights(ctx, folder, v); err != nil {
		return err
	}
	var files, old, needed []file
	var loaded []policy.Server
	if can.Servers != nil {
		loaded = can.Servers()
	} else if files, err = o.shelf.putModel(job.Model{Folder: folder, Weights: true}); err != nil { // the model runs in each worker
		return err
	}
	o.order(func(all *orders) {
		if old, needed = all.Checkpoint, files; o.play != nil {
			needed = slices.Concat(files, o.play.welcome.Model, o.play.welcome.Files)
		}
		all.Updates, all.Version, all.Checkpoint = all.Updates+1, v, files
		o.loaded = loaded
	})
	for _, f := range old {
		if !slices.ContainsFunc(needed, func(n file) bool { return n.SHA256 == f.SHA256 }) {
			err = errors.Join(err, os.RemoveAll(o.shelf.path(f.SHA256)))
		}
	}
	return err
}

// warnOfOtherServers names the servers of a worker that the last checkpoint may have missed. It cannot
// refuse them, because a server can have several addresses. The caller holds the lock.
func (o *Owner) warnOfOtherServers(m *member) {
	if len(o.loaded) == 0 {
		return
	}
	host, _ := os.Hostname() // as on the worker
	for _, s := range m.Progress.Servers {
		known := slices.ContainsFunc(o.loaded, func(own policy.Server) bool { return own.URL == s.URL }) || strings.Contains(o.orders.URLs, s.URL)
		if !known || local.MatchString(s.URL) && m.Host != host {
			o.warn(fmt.Sprintf("a worker uses the server %s, and new weights only reach the servers of the owner. Unless it is one of them, rows name weights that did not sample them: give the owner the addresses of all servers", s.URL))
		}
	}
}

// pause returns when each worker has paused or is lost. One that is lost may go on sampling under the
// old name of the weights, so nothing of it counts until it has joined anew.
func (o *Owner) pause(ctx context.Context) (resume func(), err error) {
	o.order(func(all *orders) { all.Epoch, all.Paused = all.Epoch+1, true })
	resume = func() { o.order(func(all *orders) { all.Epoch, all.Paused = all.Epoch+1, false }) }
	err = o.await(ctx, func() bool {
		behind := func(m *member) bool { return m.Epoch < o.orders.Epoch }
		if !o.orders.Over && slices.ContainsFunc(o.live(), behind) {
			return false
		}
		for _, m := range o.members {
			m.void = m.void || behind(m)
		}
		return true
	})
	if err != nil {
		resume()
		return nil, err
	}
	return resume, nil
}
