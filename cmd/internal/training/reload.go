package training

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
)

const (
	// watchEvery is the time between two looks for servers that have restarted. After a reload that has failed, it
	// doubles up to watchAtLeastEvery.
	watchEvery        = 500 * time.Millisecond
	watchAtLeastEvery = 15 * time.Second
)

// Watch implements [job.Driver]. It gives the last weights again to servers that have restarted, or have failed in an
// update. A trainer that waits for a batch sends none.
func (s *Session) Watch(ctx context.Context) {
	if s.Ready(ctx) != nil || !s.run.Model.Can.HasServers() {
		return
	}
	pauses := backoff.Doubling{First: watchEvery, Longest: watchAtLeastEvery}
	for failures := 0; pauses.Wait(ctx, failures, 0) == nil; {
		if s.reloadRestarted(ctx) {
			failures = 0
		} else {
			failures++
		}
	}
}

// reloadRestarted returns false if a server lacks the weights, and cannot get them again.
func (s *Session) reloadRestarted(ctx context.Context) bool {
	idle := func(server policy.Server) bool {
		return server.State != policy.ServerUp && server.State != policy.ServerLeft
	}
	if !slices.ContainsFunc(s.run.Model.Can.ListServers(), idle) {
		s.noteLostWeights(nil)
		return true
	}
	// Calls that need the same weights throughout go on, because the weights stay the same. They may be what waits.
	if !s.changingServers.TryAcquire(1) {
		return true
	}
	defer s.changingServers.Release(1)
	s.mu.Lock()
	w := s.weights
	s.mu.Unlock()
	if !w.known {
		return true // the next call of the trainer loads them into all servers, or says that it cannot
	}
	urls := s.backend().Restarted(ctx)
	if len(urls) == 0 {
		return true
	}
	servers := strings.Join(urls, ", ")
	err := s.reload(ctx, w.Weights)
	if ctx.Err() != nil || blame.Of(err) == blame.Gone {
		return true // the job ends, the server has died again, or it goes on loading in the background
	}
	if err != nil {
		err = fmt.Errorf("%s: a restart, another job or a failed update has cost the weights %q, and focus cannot load them again: %w. They get work when a later load succeeds. "+
			"If no server is left, the job stops after run.outage_wait: then start the trainer again from its last checkpoint, and let it send its weights before the first batch", servers, w.Version, err)
		s.noteLostWeights(err)
		s.run.Plan.Warnings.WarnAbout(notice.WeightsUpdate, servers, err.Error())
		return false
	}
	s.noteLostWeights(nil)
	s.run.Plan.Warnings.WarnEach(notice.WeightsReloaded, fmt.Sprintf("%s: a restart, another job or a failed update had cost the weights %q, so focus has loaded them again from %s", servers, w.Version, w.Path))
	return true
}

// reload gives w to the servers that have restarted, if the folder still has these weights.
func (s *Session) reload(ctx context.Context, w Weights) error {
	if w.Path == "" {
		return errors.New("they did not come from update_weights")
	}
	unchanged := func() error { return w.Stamp.Check(w.Path) }
	if err := unchanged(); err != nil {
		return fmt.Errorf("%w; a new folder for each update prevents that", err)
	}
	s.change(func() { s.reloading = true })
	defer s.change(func() { s.reloading = false })
	return s.run.Reload(ctx, w.Path, w.Version, unchanged)
}

// noteLostWeights keeps the reason why servers stay without weights, for the error with which the job may end.
func (s *Session) noteLostWeights(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lostWeightsErr = err
}
