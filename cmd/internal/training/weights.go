package training

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"focus/cmd/internal/job"
	"focus/internal/client/weightfiles"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// longestPause is how long a call waits for the end of a pause.
const longestPause = time.Hour

// unknownVersion names the weights after a move that has failed.
const unknownVersion = "unknown"

var (
	errPaused  = fmt.Errorf("the job has been paused for %s: end the pause first", longestPause)
	errUnknown = errors.New("the policy may have other weights than the trainer, because a training was rolled back or an update did not end: load the trainer's weights with update_weights, or name them with paused(version=…)")
)

// Weights names the weights of the last update.
type Weights struct {
	Version rollout.PolicyVersion `json:"version"`
	// Path is their folder, if the job has loaded them. Stamp changes when its files do.
	Path  string            `json:"path,omitempty"`
	Stamp weightfiles.Stamp `json:"stamp,omitempty"`
}

// weights is what a session knows about the weights of its policy.
type weights struct {
	Weights
	// known says that the policy has these weights, and original that it has the weights with which the run started.
	known, original bool
	// leftoverErr says that the servers have the weights of an earlier training.
	leftoverErr error
	// moving is set during an update or a pause.
	moving bool
	// pause is set while the trainer has paused the job. When it fires, the pause is overdue.
	pause   *time.Timer
	overdue bool
	resume  func()
}

func (w *weights) usable() bool { return w.known && !w.moving }

// waitError returns an error if waiting will not make the weights usable.
func (w *weights) waitError() error {
	switch {
	case w.overdue:
		return errPaused
	case !w.known && !w.moving:
		return cmp.Or(w.leftoverErr, errUnknown)
	}
	return nil
}

// backend returns what manages the servers and the weights of the job's policy.
func (s *Session) backend() policy.Backend { return s.run.Model.Can.Control() }

// firstWeights finds out which weights the policy has when the process starts, and gives them the trainer's name.
func (s *Session) firstWeights(ctx context.Context, run job.Driven, l life) weights {
	// Servers keep the updates of an earlier process of this training. A policy that runs in this process
	// has loaded its first weights anew.
	reloaded := run.Model.Can.Reproducible && run.Model.Policy.Version() == l.First
	w := weights{original: !l.Moved || reloaded}
	backend := run.Model.Can.Control()
	switch err := backend.Train(ctx, s.cfg.Version); {
	case errors.Is(err, policy.ErrUnimplemented):
		if w.original && s.cfg.Version != "" {
			_ = backend.SetVersion(s.cfg.Version) // a policy that takes no name keeps its own
		}
	case err != nil:
		w.original = false
		w.leftoverErr = fmt.Errorf("%w, so they are not called %q: load the trainer's weights with update_weights, or start the servers again. If they are the right ones, say so with paused(version=…)", err, s.cfg.Version)
	}
	if l.Moved {
		w.leftoverErr = nil // this training has left them, and not an earlier one
	}
	// Other weights than the original ones must not get the first version, so nothing plays until the
	// trainer loads or names its own.
	w.known = w.original
	w.Version = cmp.Or(s.cfg.Version, run.Model.Policy.Version())
	return w
}

// ensureWeights waits until the policy has the weights that the trainer expects. After a rollback it loads
// them, if their folder is unchanged.
func (s *Session) ensureWeights(ctx context.Context) error {
	var w weights
	if err := s.await(ctx, func() bool {
		w = s.weights
		return !w.moving || w.overdue
	}); err != nil {
		return err
	}
	if w.known || w.overdue {
		return w.waitError()
	}
	// A trainer may write each checkpoint to the same folder. Loading that would give the weights of step 12
	// the name of step 10.
	if w.Stamp == "" {
		return w.waitError()
	}
	if err := w.Stamp.Check(w.Path); err != nil {
		return fmt.Errorf("%w. focus cannot load version %s again: %w", w.waitError(), w.Version, err)
	}
	if err := s.beginMove(ctx); err != nil {
		return err
	}
	overtaken := false // by another rank that does the same, or by an update to newer weights
	s.change(func() { overtaken = s.weights.known || s.weights.Weights != w.Weights })
	if overtaken {
		s.endMove(nil)
		return s.ensureWeights(ctx)
	}
	return s.load(ctx, w.Weights)
}

// WithPolicy calls f with the policy of the job. Updates and pauses wait until it has returned.
func (s *Session) WithPolicy(ctx context.Context, f func(policy.Policy) error) error {
	if err := s.ensureWeights(ctx); err != nil {
		return err
	}
	return s.weightsGate.Pass(ctx, func() error {
		known := false
		s.change(func() {
			known = s.weights.known
			s.policyUsers++
		})
		defer s.change(func() { s.policyUsers-- })
		if !known {
			return errUnknown // a move has failed in between
		}
		return f(s.run.Model.Policy)
	})
}

// beginMove waits until the weights may change, and notes in the run that they do.
func (s *Session) beginMove(ctx context.Context) error {
	var refusal error
	err := s.await(ctx, func() bool {
		if s.weights.pause != nil {
			refusal = errors.New("the job is paused: end the pause first")
			return true
		}
		if s.weights.moving {
			return false
		}
		// The run's file is written first. If the process dies during the update, the next one knows that
		// the servers may have other weights.
		refusal = s.life.move(s.run)
		s.weights.moving = refusal == nil
		s.tick()
		return true
	})
	if err := cmp.Or(err, refusal); err != nil {
		return err
	}
	err = s.weightsGate.Shut(ctx)
	if err == nil {
		// This comes second, because a call inside the gate may wait for a reload.
		err = s.changingServers.Acquire(ctx, 1)
		if err != nil {
			s.weightsGate.Open()
		}
	}
	if err != nil {
		s.change(func() { s.weights.moving = false })
	}
	return err
}

// endMove lets the job go on. now is nil if the weights are the same as before.
func (s *Session) endMove(now *Weights) {
	defer s.weightsGate.Open()
	defer s.changingServers.Release(1)
	s.change(func() {
		s.weights.moving = false
		if now == nil {
			return
		}
		// Putting back the weights that the policy should have had is no update, so no group gets staler.
		// That is the case when the trainer loads version 10 after a rollback to version 10.
		restored := !s.weights.known && now.Version == s.weights.Version
		s.weights = weights{Weights: *now, known: true}
		s.lostWeightsErr = nil
		if restored {
			return
		}
		s.countStale(s.schedule.update())
	})
}

// failMove ends a move after which nobody knows which weights the policy has.
func (s *Session) failMove() {
	s.change(func() {
		s.weights.known, s.weights.original = false, false
		// A group that still plays may get tokens of half-loaded weights. A finished one has none, and stays.
		s.countStale(s.schedule.expire(func(g *group) bool { return g.result == nil }))
		s.endCallsAcrossUpdates(errUnknown)
	})
	s.endMove(nil)
}

// countStale counts the stale groups that have finished. [Session.Took] counts the others when they end.
func (s *Session) countStale(stale []*group) {
	for _, g := range stale {
		if g.result != nil {
			s.dropped.addStale(g.result)
		}
	}
}

// UpdateWeights loads a checkpoint folder into the policy. Rollouts go on with the new weights.
func (s *Session) UpdateWeights(ctx context.Context, path string, version rollout.PolicyVersion) error {
	if path == "" || version == "" {
		return errors.New("new weights need a path and a version")
	}
	if err := s.beginMove(ctx); err != nil {
		return err
	}
	return s.load(ctx, Weights{Version: version, Path: path, Stamp: weightfiles.StampOf(path)})
}

// load ends a move with the weights of a folder. It waits for servers that are away, also if they die in the middle.
func (s *Session) load(ctx context.Context, w Weights) error {
	tried, touched := false, false
	err := blame.Await(blame.WithOutageWait(ctx, s.outageWait), func() error {
		if tried {
			// The job may have ended during the wait, and the trainer may have written its next checkpoint.
			if err := cmp.Or(s.Ready(ctx), w.checkFolder()); err != nil {
				return blame.Mark(blame.Job, err)
			}
		}
		tried = true
		err := s.run.LoadWeights(ctx, w.Path, w.Version)
		touched = touched || !errors.Is(err, policy.ErrWeightsKept)
		return err
	})
	if errors.Is(err, policy.ErrUnimplemented) {
		s.endMove(nil)
		return errors.New("this policy cannot load weights: move them yourself while the job is paused")
	}
	if err == nil {
		err = w.checkFolder()
		if err != nil {
			// The policy has already sampled with what it has read, so a group that has finished is in doubt too.
			s.change(func() { s.countStale(s.schedule.expire(func(*group) bool { return true })) })
		}
	}
	switch {
	case err == nil:
		s.endMove(&w)
	case !touched:
		// The policy is sure to have the old weights, so the groups that play stay valid.
		s.endMove(nil)
	default:
		s.failMove()
	}
	return err
}

// checkFolder returns an error if the folder has changed. One without a stamp has a format that only its policy knows.
func (w Weights) checkFolder() error {
	if w.Stamp == "" {
		return nil
	}
	if err := w.Stamp.Check(w.Path); err != nil {
		return fmt.Errorf("%w, while version %s was loaded; write to that folder only between updates", err, w.Version)
	}
	return nil
}

// AwaitUpdate waits for the end of an update or a reload of the weights, which has paused servers.
func (s *Session) AwaitUpdate(ctx context.Context) {
	loading := func() bool { return s.weights.moving && s.weights.pause == nil || s.reloading }
	busy := false
	s.change(func() { busy = loading() })
	if busy {
		_ = s.await(ctx, func() bool { return !loading() }) // the next start finishes it
	}
}

// Pause returns when the policy has no request of the job. It gets none until [Session.Resume].
func (s *Session) Pause(ctx context.Context) error {
	if err := s.beginMove(ctx); err != nil {
		return err
	}
	resume, err := s.pause(ctx)
	if err != nil {
		s.endMove(nil)
		return err
	}
	s.change(func() {
		s.weights.resume = resume
		s.weights.pause = time.AfterFunc(longestPause, func() { s.change(func() { s.weights.overdue = s.weights.pause != nil }) })
	})
	return nil
}

// Moved says what a trainer did in a pause.
type Moved struct {
	// Version names the new weights. It is empty if they are the same as before.
	Version rollout.PolicyVersion `json:"version"`
	// Adapter is the LoRA adapter that has the new weights. It is empty if requests name the same model as before.
	Adapter string `json:"adapter"`
	// Failed says that the trainer did not finish, so that the weights are not known.
	Failed bool `json:"failed"`
}

// Resume ends a pause.
func (s *Session) Resume(m Moved) error {
	if m.Adapter != "" && m.Version == "" {
		return errors.New("an adapter has new weights, so it needs a version: end the pause with both")
	}
	var w weights
	s.change(func() {
		w = s.weights
		s.weights.pause = nil
		s.weights.overdue = false
	})
	if w.pause == nil {
		return errors.New("the job is not paused")
	}
	w.pause.Stop()
	defer w.resume() // requests go on only after the weights have their new name
	switch {
	case m.Failed:
		if s.run.Model.Can.HasServers() {
			// The servers no longer count as untouched. Nothing plays after a failed move, whatever the result.
			_ = s.backend().SetVersion(unknownVersion)
		}
		s.failMove()
	case m.Version == "":
		// The trainer has paused for another reason than new weights, so no group gets staler.
		s.endMove(nil)
	default:
		if err := s.adoptMoved(m); err != nil {
			s.failMove()
			return err
		}
		s.endMove(&Weights{Version: m.Version})
	}
	return nil
}

// setAdapter tells the policy of an adapter, if the trainer has named one.
func (s *Session) setAdapter(name string) error {
	if name == "" {
		return nil
	}
	err := s.backend().SetAdapter(name)
	if errors.Is(err, policy.ErrUnimplemented) {
		return errors.New("this policy takes no adapter: use a vLLM server, or merge the adapter into the model")
	}
	return err
}

// setVersion names the weights of the policy.
func (s *Session) setVersion(version rollout.PolicyVersion) error {
	err := s.backend().SetVersion(version)
	if errors.Is(err, policy.ErrUnimplemented) {
		// The next tokens would come from the new weights, and have the old version.
		return errors.New("this policy cannot be told the version of its weights")
	}
	return err
}

// adoptMoved names the weights that the trainer has sent. It returns an error if the job cannot go on with them.
func (s *Session) adoptMoved(m Moved) error {
	if err := s.setAdapter(m.Adapter); err != nil {
		return cmp.Or(s.setVersion(unknownVersion), err)
	}
	if err := s.setVersion(m.Version); err != nil {
		return err
	}
	if err := s.checkServers(); err != nil {
		return err
	}
	return s.backend().CheckUpdate()
}

// checkServers returns an error if no server is known to have the new weights: each is stale, or has left.
func (s *Session) checkServers() error {
	servers, managed := s.backend().Servers()
	if !managed {
		return nil
	}
	var stale []string
	for _, server := range servers {
		if server.State == policy.ServerStale {
			stale = append(stale, server.URL)
		} else if server.State != policy.ServerLeft {
			return nil
		}
	}
	return fmt.Errorf("%s: restarted or gave no answer during the pause, so the new weights may be lost; send them again in another pause. If you have started the servers with them, an empty paused(version=…) is enough", strings.Join(stale, ", "))
}
