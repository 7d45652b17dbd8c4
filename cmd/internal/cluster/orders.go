package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"focus/cmd/internal/cluster/queue"
	"focus/dataset"
	"focus/policy"
	"focus/rollout"
)

// eagerReport is the time between two reports of a worker that shares servers.
const eagerReport = 250 * time.Millisecond

func (s *session) status(ctx context.Context) status {
	s.mu.Lock()
	out := status{Member: s.id, Host: s.host, State: s.state, Epoch: s.epoch, Moments: s.moments, Notices: s.notices}
	j := s.job
	s.moments = nil
	s.notices = nil
	s.mu.Unlock()
	if j != nil {
		out.Progress = j.Progress()
		j.warn()
	}
	out.Warnings = s.unconfirmedWarnings(ctx)
	scrub(ctx, out.Notices)
	return out
}

// reportAll reports to the owner and takes its orders. A worker that is cut off gives up its share, which goes
// to others. In a training it also pauses, because the weights may change.
func (s *session) reportAll(ctx context.Context) {
	defer s.showActivity(Activity{})
	lease := s.welcome.Lease
	for heard, wait := time.Now(), time.Duration(0); sleep(ctx, wait, s.news); {
		now := s.status(ctx)
		soon, cancel := context.WithTimeout(ctx, lease/4)
		got, err := callReport.Ask(soon, s.queue, now)
		cancel()
		s.showActivity(Activity{Answered: err == nil, Up: now.State == stateUp, Progress: now.Progress})
		if errors.Is(err, queue.ErrNotServed) {
			s.lookForEnd(ctx)
		}
		wait = min(lease/20, time.Second)
		switch {
		case got.Void:
			s.repliesUnreliable.Store(true)
			s.end(errOver)
		case got.Over, s.welcome.Queue != "" && errors.Is(err, queue.ErrNotServed):
			// The queue of an evaluation does not come back, so the worker does not wait for it.
			s.end(errOver)
		case err == nil:
			s.confirmedWarnings += len(now.Warnings)
			s.useShare(got.Share)
			s.change(func() {
				s.orders = got
				s.unread = true
			})
			heard = time.Now()
			if len(now.Progress.Servers) > 0 {
				wait = min(wait, eagerReport)
			}
		case s.queue.Err() != nil:
			s.end(UnfitError{s.queue.Err()})
		case time.Since(heard) > s.Wait:
			s.end(fmt.Errorf("%w for %s (--wait): %w", ErrNoOwner, s.Wait, err))
		case time.Since(heard) > lease/2:
			// The owner counts a worker as lost after 3/4 of a lease, and may then change the weights without
			// waiting for it. So the worker begins to pause before that.
			s.useShare(share{})
			s.change(func() {
				s.orders.Paused = s.orders.Paused || s.welcome.Driven
				s.unread = true
			})
		}
	}
}

// follower carries out orders.
type follower struct {
	*session
	policy policy.Policy
	// done has the last orders that were carried out.
	done orders
	// resume is set during a pause.
	resume  func()
	beside  map[string]context.CancelFunc
	helpers sync.WaitGroup
}

// begin catches up with the owner's weights, and then follows the first orders.
func (f *follower) begin(ctx context.Context) error {
	w := f.welcome
	backend := f.policy.Abilities().Control()
	if f.worker.policy != nil {
		return f.follow(ctx, w.Orders) // the main job has caught up
	}
	if w.Orders.Updates > 0 {
		if err := f.update(ctx, w.Orders); err != nil {
			return err
		}
		f.done.Updates = w.Orders.Updates
	} else if w.Orders.Version != w.Header.Weights {
		// policy.version names only the weights at the start.
		if err := backend.SetVersion(w.Orders.Version); err != nil && !errors.Is(err, policy.ErrUnimplemented) {
			return err
		}
	}
	if w.Lineage != nil {
		backend.Inherit(*w.Lineage)
	}
	return f.follow(ctx, w.Orders)
}

// followAll follows the newest orders whenever there are some, until one fails or ctx ends.
func (f *follower) followAll(ctx context.Context) error {
	for {
		var next orders
		err := f.await(ctx, func() (unread bool) {
			next = f.orders
			unread = f.unread
			f.unread = false
			return unread
		})
		if err != nil {
			return err
		}
		if err := f.follow(ctx, next); err != nil {
			return err
		}
	}
}

// follow takes new weights before it ends a pause, so that no token gets the old version.
func (f *follower) follow(ctx context.Context, next orders) (err error) {
	if next.Paused && f.resume == nil {
		f.resume, err = f.policy.Abilities().Control().Pause(ctx)
		if err != nil {
			return err
		}
	}
	if next.Updates != f.done.Updates {
		if err := f.update(ctx, next); err != nil {
			return err
		}
	}
	if next.URLs != f.done.URLs {
		if err := f.writeURLs(next.URLs); err != nil {
			return err
		}
	}
	if !next.Paused && f.resume != nil {
		f.resume()
		f.resume = nil
	}
	f.playBeside(ctx, next.Beside)
	// The owner waits for this number before it changes the weights, so it is reported only after the pause has begun.
	if next.Epoch != f.done.Epoch {
		f.change(func() { f.epoch = next.Epoch })
		f.news.ring()
	}
	f.done = next
	return nil
}

// update gives the policy of the worker the new version, and the new weights if it runs the model itself.
func (f *follower) update(ctx context.Context, next orders) error {
	backend := f.policy.Abilities().Control()
	if next.Trained != nil {
		return next.Trained.applyTo(backend, f.host)
	}
	if slices.Equal(next.Checkpoint, f.done.Checkpoint) {
		if err := backend.SetVersion(next.Version); !errors.Is(err, policy.ErrUnimplemented) {
			return err
		}
	}
	dir := filepath.Join(f.dir, "weights")
	if err := errors.Join(os.RemoveAll(dir), f.fetch(ctx, dir, next.Checkpoint)); err != nil {
		return err
	}
	return backend.LoadWeights(ctx, dir, next.Version)
}

// playBeside works for these queues too, and for no others.
func (f *follower) playBeside(ctx context.Context, names []string) {
	for name, end := range f.beside {
		if !slices.Contains(names, name) {
			end()
			delete(f.beside, name)
		}
	}
	for _, name := range names {
		if f.beside[name] != nil {
			continue
		}
		w := &worker{WorkerConfig: f.WorkerConfig, queue: f.queue.Beside(name), home: f.home, news: make(alarm, 1), policy: f.policy, mirror: f.mirrorDir()}
		w.Dir = filepath.Join(f.dir, rollout.DeriveID(name))
		ctx, end := context.WithCancel(ctx)
		f.beside[name] = end
		f.helpers.Go(func() {
			if err := errors.Join(w.work(ctx), os.RemoveAll(w.Dir)); ctx.Err() == nil {
				f.warnOfNoEvaluation(err)
			}
		})
	}
}

func (s *session) urlsFile() string { return filepath.Join(s.dir, "urls.txt") }

func (s *session) writeURLs(text string) error {
	if text == "" {
		return nil
	}
	return dataset.WriteFile(nil, s.urlsFile(), []byte(text))
}
