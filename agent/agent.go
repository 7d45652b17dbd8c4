package agent

import (
	"context"
	"fmt"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/internal/host/kvslot"
	"focus/policy"
	"focus/rollout"
)

// Start resets the environment for a task and returns the first state of a
// rollout. It generates nothing.
func (a *Agent) Start(ctx context.Context, task rollout.Task, branch string) (rollout.State, error) {
	a, err := a.ForTask(&task)
	if err != nil {
		return rollout.State{}, err
	}
	start, err := a.reset(ctx, task)
	if err != nil {
		return rollout.State{}, fmt.Errorf("reset task %s: %w", task.ID, err)
	}
	s := rollout.NewState(task, start.Messages, start.Session.State, start.Session.Workspace)
	s.Branch = branch
	s.SeedTools = a.seedTools(&task, start.Tools)
	s.Tools = s.SeedTools
	if a.manager.initialize != nil {
		if s, err = a.initialize(ctx, s); err != nil {
			_ = start.Session.Close()
			return rollout.State{}, &SetupError{Task: task.ID, Err: err}
		}
		s = s.WithTurn() // messages that the manager has added are no part of the episode
	}
	return s, nil
}

// initialize lets the context manager prepare the first state of a rollout.
func (a *Agent) initialize(ctx context.Context, s rollout.State) (_ rollout.State, err error) {
	defer blame.InManager.Catch(&err)
	defer account.Begin(ctx, account.Methods).End()
	return a.manager.initialize(ctx, s, a)
}

// Run plays from s to the end of the rollout. When it returns an error, the
// state is the last good one.
func (a *Agent) Run(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	ctx, held := kvslot.Begin(ctx)
	defer held.End()
	a = a.withPrefetch(ctx, nil)
	defer a.prefetch.cancel()
	if q := a.cfg.question; q != nil && q.record != nil {
		// The turns are recorded together. Those of another goroutine would otherwise come between them and split their row.
		defer func(start rollout.State) {
			turns, _ := s.Edge(start) // it cannot fail, because s descends from start
			q.record.Record(turns...)
		}(s)
	}
	for !s.Done() {
		next, err := a.Advance(ctx, s)
		if err != nil {
			return s, err
		}
		s = next
	}
	return s, nil
}

// Advance makes the next step of s. When no steps are left, it asks for the
// final answer or ends the rollout. It returns s when the rollout has ended.
func (a *Agent) Advance(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil || ended(&s) {
		return s, err
	}
	err = a.step(ctx, &s, byBudget)
	return s, err
}

// ended is s.Done without a copy of s on the stack of the caller.
//
//go:noinline
func ended(s *rollout.State) bool { return s.Done() }

// Step generates one reply or segment and applies it, or compacts the context instead.
//
// It does not apply MaxSteps, so that the caller can choose when to call [Agent.Finish]. A loop until the state is done
// needs [Agent.Advance].
func (a *Agent) Step(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	if s.Done() {
		return s, fmt.Errorf("step task %s, branch %q: the rollout has ended", s.Task.ID, s.Branch)
	}
	err = a.step(ctx, &s, ordinaryReply)
	return s, err
}

// Finish tells the policy to answer now. Its reply ends the rollout.
func (a *Agent) Finish(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	if s.Done() {
		return s, fmt.Errorf("finish task %s, branch %q: the rollout has ended", s.Task.ID, s.Branch)
	}
	// A reply that is under way was not asked for as the answer.
	for err == nil && !s.Done() && a.heldSegment(&s) != nil && a.cfg.budgetOf(&s).steps.left() > 0 {
		err = a.step(ctx, &s, ordinaryReply)
	}
	for err == nil && !s.Done() {
		err = a.step(ctx, &s, finalAnswer)
	}
	return s, err
}

// Next returns the next prompt of s. It does not know whether the context will
// be compacted first.
func (a *Agent) Next(s rollout.State) (policy.Prompt, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return policy.Prompt{}, err
	}
	st := a.newStep(&s, byBudget)
	err = st.prepare()
	return st.prompt, err
}

// end ends a rollout for a reason of the agent and gets its score. If the
// rollout has no turn yet, the policy cannot be the reason, so the rollout
// counts as failed.
func (a *Agent) end(ctx context.Context, s *rollout.State, why rollout.StopReason, f *rollout.Failure) error {
	if s.Len() == 0 {
		failed := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: string(why), Detail: "the rollout ended before its first turn: " + why.Sentence()}
		if f != nil {
			failed.Detail = f.Detail
		}
		if why == rollout.StopRefused {
			failed.Class = rollout.FailureTask // the template refuses the task's own messages
		}
		*s = s.Ended(rollout.StopFailed, failed)
		return nil
	}
	if err := a.score(ctx, s); err != nil {
		return fmt.Errorf("score task %s, branch %q: %w", s.Task.ID, s.Branch, err)
	}
	a.settleOpenReply(s)
	*s = s.Ended(why, f)
	a.MarkCut(s)
	return nil
}

// sessionName returns [rollout.Transition].Session for the state of an environment. The last turn may not
// have it, because the model can spend its last tokens on a tool of the context manager.
func sessionName(state any) string {
	if named, ok := state.(interface{ SessionName() string }); ok {
		return named.SessionName()
	}
	return ""
}

// score gets the environment's score for a rollout that has no answer. An
// environment without a Score function gets an empty reply to Finish.
func (a *Agent) score(ctx context.Context, s *rollout.State) (err error) {
	defer blame.InEnvironment.Catch(&err)
	defer account.Begin(ctx, account.Environment).End()
	session := env.Session{State: s.Env, Workspace: s.Workspace}
	if a.envCan.Score != nil {
		outcome, err := a.envCan.Score(ctx, session)
		if err != nil {
			return err
		}
		tr := &rollout.Transition{Done: true, Outcome: outcome, Session: sessionName(s.Env)}
		if a.envCan.MistakeTurn != nil {
			tr.MistakeTurn = a.envCan.MistakeTurn(ctx, session)
		}
		if a.envCan.Metrics != nil {
			tr.Metrics = a.envCan.Metrics(ctx, session)
		}
		if a.envCan.ScoreFailure != nil {
			tr.Failure = a.envCan.ScoreFailure(ctx, session)
			tr.Broke = tr.Failure != nil
		}
		if err := checkRewards(tr); err != nil {
			return err
		}
		s.Settled = tr
		return nil
	}
	session, tr, err := a.cfg.Env.Finish(ctx, session, rollout.Invalid{Status: rollout.ParseNone})
	if err != nil {
		return err
	}
	if err := checkRewards(tr); err != nil {
		return err
	}
	s.Env, s.Workspace, s.Settled = session.State, session.Workspace, tr
	return nil
}
