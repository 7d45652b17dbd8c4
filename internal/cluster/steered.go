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
			s.owner.order(func(all *orders) { all.Updates, all.Version, all.Loaded = all.Updates+1, v, loaded{} })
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
	var reached loaded
	if can.Servers != nil {
		reached.Servers = can.Servers()
		reached.Host, _ = os.Hostname() // as on the worker
	} else if files, err = o.shelf.putModel(job.Model{Folder: folder, Weights: true}); err != nil { // the model runs in each worker
		return err
	}
	o.order(func(all *orders) {
		if old, needed = all.Checkpoint, files; o.play != nil {
			needed = slices.Concat(files, o.play.welcome.Model, o.play.welcome.Files)
		}
		all.Updates, all.Version, all.Checkpoint = all.Updates+1, v, files
		all.Loaded = reached
	})
	for _, f := range old {
		if !slices.ContainsFunc(needed, func(n file) bool { return n.SHA256 == f.SHA256 }) {
			err = errors.Join(err, os.RemoveAll(o.shelf.path(f.SHA256)))
		}
	}
	return err
}

// loaded has the servers to which the owner has given the last checkpoint, and the owner's machine.
type loaded struct {
	Servers []policy.Server
	Host    string
}

// checkServers refuses the paused policy of a worker if its servers may have missed the checkpoint. A server
// can have several addresses, so one that the owner does not know may name the version itself.
func (all orders) checkServers(can policy.Abilities, host string) error {
	if len(all.Loaded.Servers) == 0 {
		return nil
	}
	other, reached := false, false
	var urls []string
	for _, s := range can.Servers() {
		if s.State == "left" {
			continue
		}
		i := slices.IndexFunc(all.Loaded.Servers, func(own policy.Server) bool { return own.URL == s.URL })
		other = other || i < 0 && !strings.Contains(all.URLs, s.URL) || local.MatchString(s.URL) && host != all.Loaded.Host
		reached, urls = reached || i < 0 || all.Loaded.Servers[i].State == "up", append(urls, s.URL)
	}
	if reached && !other {
		return nil
	}
	can.SetVersion("") // each server now shows its own label; if one has the version, those without it get no work
	if slices.ContainsFunc(can.Servers(), func(s policy.Server) bool { return strings.HasPrefix(string(s.Version)+"+", string(all.Version)+"+") }) {
		return nil
	}
	return fmt.Errorf("%s may lack the weights %s, because update_weights loads only the owner's servers: list all servers in the job, by addresses that hold on every machine", strings.Join(urls, ", "), all.Version)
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
