package agent

import (
	"context"
	"fmt"
	"io"

	"focus/env"
	"focus/internal/host/account"
	"focus/internal/resume/outside"
	"focus/rollout"
)

// Branch returns a new state that continues a checkpoint on another branch. The
// checkpoint does not change, also when Branch returns an error.
func (a *Agent) Branch(ctx context.Context, s rollout.State, branch string) (rollout.State, error) {
	switch a.branching() {
	case env.ByValue:
		return a.forkValue(ctx, s, branch)
	case env.ByFork:
		forked, err := a.fork(ctx, s, branch)
		if err == nil || a.envCan.ObservationHash == nil || ctx.Err() != nil {
			return forked, err
		}
		// The session can be lost: another rollout may have ended the process that had it.
		replayed, failed := a.replay(ctx, s, branch)
		if failed != nil {
			failed = fmt.Errorf("%w. It was played again, because: %v", failed, err)
		}
		return replayed, failed
	case env.ByReplay:
		return a.replay(ctx, s, branch)
	}
	return s, fmt.Errorf("branch task %s at turn %d: rollouts of %T can only branch at their start", s.Task.ID, s.Len(), a.cfg.Env)
}

// Checkpoint returns a copy of s that stays valid while the rollout continues
// from s.
func (a *Agent) Checkpoint(ctx context.Context, s rollout.State) (rollout.State, error) {
	defer account.Begin(ctx, account.Replay).End()
	switch a.branching() {
	case env.ByValue:
		return s.Fork(s.Branch)
	case env.ByFork:
		return a.fork(ctx, s, s.Branch)
	}
	// Each branch rebuilds the session, so the checkpoint does not need one.
	s.Env, s.Workspace = nil, nil
	return s, nil
}

// closeUnneeded returns the last state of an expansion. It closes the session
// unless a branch can continue from it.
func (a *Agent) closeUnneeded(s rollout.State) rollout.State {
	switch a.branching() {
	case env.ByValue, env.ByFork:
		if !s.Done() {
			outside.Rest(s.Workspace)
			return s
		}
	}
	return Release(s)
}

// Release closes the session and the workspace of a state that nobody continues.
// It ignores errors, because they cannot change what the rollout did.
func Release(s rollout.State) rollout.State {
	_ = sessionOf(s).Close()
	return withoutResources(s)
}

// withoutResources returns a read-only view of s, without the resources that
// [Release] would close.
func withoutResources(s rollout.State) rollout.State {
	s.Workspace = nil
	if _, ok := s.Env.(io.Closer); ok {
		s.Env = nil
	}
	return s
}

func sessionOf(s rollout.State) env.Session { return env.Session{State: s.Env, Workspace: s.Workspace} }

func (a *Agent) fork(ctx context.Context, s rollout.State, branch string) (rollout.State, error) {
	defer account.Begin(ctx, account.Replay).End()
	forked, err := a.envCan.Fork(ctx, sessionOf(s))
	if err != nil {
		return s, fmt.Errorf("fork the session of task %s, branch %q, at turn %d: %w", s.Task.ID, s.Branch, s.Len(), err)
	}
	s.Env, s.Workspace, s.Branch = forked.State, forked.Workspace, branch
	return s, nil
}
