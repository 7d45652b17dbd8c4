package agent

import (
	"context"
	"time"

	"focus/env"
	"focus/internal/host/account"
	"focus/internal/resume/outside"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// WithLog returns the agent for one expansion. [Expansion].Log then answers in place of the environment where it can.
// [Agent.Play] does this itself. Your own agent loop needs it only if it calls [Agent.Start] or [Agent.Branch].
func (a *Agent) WithLog(log *replies.Answers) *Agent {
	if log == nil {
		return a
	}
	out := *a
	out.log = log
	out.cfg.scoreLog = log
	if a.envCan.PlayOnce && log.Steps() != nil {
		out.cfg.Env = env.WithLog(knownEnv{a.cfg.Env, &a.envCan}, log)
		out.envCan = out.cfg.Env.Abilities()
	}
	return &out
}

// Log returns the log that [Agent.WithLog] gave to the agent, or nil. A context manager in Python keeps
// its decisions there.
func (a *Agent) Log() *replies.Answers { return a.log }

// WithReplies returns an agent that uses r instead of [Config].Replies, unless r is nil. [Agent.Play] does this
// itself with [Expansion].Replies.
func (a *Agent) WithReplies(r Replies) *Agent {
	if r == nil {
		return a
	}
	out := *a
	out.cfg.Replies = r
	return &out
}

// knownEnv is an environment with the abilities that it had when the agent was made, so that it is not
// asked for them again in each expansion.
type knownEnv struct {
	env.Env
	can *env.Abilities
}

func (e knownEnv) Abilities() env.Abilities { return *e.can }

// reset starts a session of the environment for a task. A workspace that lies outside the process is opened with the
// expansion's log.
func (a *Agent) reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	defer account.Begin(ctx, account.Environment).End()
	began := time.Now()
	start, err := a.cfg.Env.Reset(ctx, task)
	if err != nil {
		return start, err
	}
	if err := outside.Open(ctx, start.Session.Workspace, a.log); err != nil {
		// The error of opening the workspace says more than an error of closing it.
		_ = start.Session.Close()
		return env.Start{}, err
	}
	a.handover.opened(time.Since(began))
	return start, nil
}

// forkValue copies a rollout's state to a new branch. It serves an environment whose states are immutable values, so
// the environment itself is not asked.
func (a *Agent) forkValue(ctx context.Context, s rollout.State, branch string) (rollout.State, error) {
	defer account.Begin(ctx, account.Replay).End()
	forked, err := s.Fork(branch)
	if err != nil {
		return forked, err
	}
	if err := outside.Open(ctx, forked.Workspace, a.log); err != nil {
		Release(forked)
		return s, err
	}
	return forked, nil
}
