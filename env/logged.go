package env

import (
	"context"

	"focus/internal/resume/replies"
	"focus/rollout"
)

// WithLog wraps e for one expansion, so that steps which are in the run's log are answered from there and not run
// again: see [Abilities].PlayOnce. log is the field Log of an agent.Expansion. An agent calls WithLog itself, so only a
// player with a loop of its own needs it. Outside a run, and without PlayOnce, it returns e.
func WithLog(e Env, log *replies.Answers) Env {
	steps := log.Steps()
	// A player may pass an environment that has the log to an agent. A second log would record each step twice.
	if steps == nil || e.Abilities().logged {
		return e
	}
	return logged{e, steps}
}

type logged struct {
	Env
	steps *replies.Steps
}

func (e logged) Reset(ctx context.Context, task rollout.Task) (Start, error) {
	s, tr, err := e.answered(ctx, "reset", nil, Session{}, func() (Session, *rollout.Transition, error) {
		start, err := e.Env.Reset(ctx, task)
		return start.Session, &rollout.Transition{Observations: start.Messages, Tools: start.Tools}, err
	})
	if err != nil {
		return Start{}, err
	}
	return Start{Session: s, Messages: tr.Observations, Tools: tr.Tools}, nil
}

func (e logged) Step(ctx context.Context, s Session, a rollout.Action) (Session, *rollout.Transition, error) {
	return e.answered(ctx, "step", a, s, func() (Session, *rollout.Transition, error) { return e.Env.Step(ctx, s, a) })
}

func (e logged) Finish(ctx context.Context, s Session, a rollout.Action) (Session, *rollout.Transition, error) {
	return e.answered(ctx, "finish", a, s, func() (Session, *rollout.Transition, error) { return e.Env.Finish(ctx, s, a) })
}

func (e logged) Abilities() Abilities {
	inner := e.Env.Abilities()
	can := inner
	can.logged = true
	if inner.Fork != nil {
		can.Fork = func(ctx context.Context, s Session) (Session, error) {
			forked, _, err := e.answered(ctx, "fork", nil, Session{}, func() (Session, *rollout.Transition, error) {
				forked, err := inner.Fork(ctx, s)
				return forked, &rollout.Transition{}, err
			})
			return forked, err
		}
	}
	if inner.Score == nil {
		return can
	}
	mistakeTurn := func(ctx context.Context, s Session) *int {
		if inner.MistakeTurn == nil {
			return nil
		}
		return inner.MistakeTurn(ctx, s)
	}
	metrics := func(ctx context.Context, s Session) rollout.Metrics {
		if inner.Metrics == nil {
			return nil
		}
		return inner.Metrics(ctx, s)
	}
	failure := func(ctx context.Context, s Session) *rollout.Failure {
		if inner.ScoreFailure == nil {
			return nil
		}
		return inner.ScoreFailure(ctx, s)
	}
	can.Score = func(ctx context.Context, s Session) (*float64, error) {
		_, tr, err := e.answered(ctx, "score", nil, s, func() (Session, *rollout.Transition, error) {
			outcome, err := inner.Score(ctx, s)
			if err != nil {
				return s, nil, err
			}
			tr := &rollout.Transition{Outcome: outcome, MistakeTurn: mistakeTurn(ctx, s), Metrics: metrics(ctx, s), Failure: failure(ctx, s)}
			tr.Broke = tr.Failure != nil
			return s, tr, nil
		})
		if err != nil {
			return nil, err
		}
		return tr.Outcome, nil
	}
	can.MistakeTurn = func(ctx context.Context, s Session) *int {
		// If the score came from the log, the environment has never seen this session.
		if turn, known := e.steps.LastMistake(); known {
			return turn
		}
		return mistakeTurn(ctx, s)
	}
	can.Metrics = func(ctx context.Context, s Session) rollout.Metrics {
		if m, known := e.steps.LastMetrics(); known {
			return m
		}
		return metrics(ctx, s)
	}
	can.ScoreFailure = func(ctx context.Context, s Session) *rollout.Failure {
		if f, known := e.steps.LastFailure(); known {
			return f
		}
		return failure(ctx, s)
	}
	return can
}

// answered returns the result of the next step from the log. If the log has none, it calls the environment.
func (e logged) answered(ctx context.Context, what string, a rollout.Action, at Session, call func() (Session, *rollout.Transition, error)) (Session, *rollout.Transition, error) {
	next := at
	asked := false
	step, err := e.steps.Answer(ctx, what, a, func() (step replies.Step, err error) {
		asked = true
		next, step.Transition, err = call()
		if err != nil {
			return step, err
		}
		if c, ok := next.State.(Counters); ok {
			step.Budget.Remaining, _ = c.Counter(CallsRemaining)
			step.Budget.Max, _ = c.Counter(CallsMax)
		}
		// If the session has a store, no step of this expansion is logged: a fold can write to the store, and the log
		// does not have its content.
		_, step.Unlogged = next.Workspace.(Store)
		return step, nil
	})
	if !asked && err == nil {
		// The answer came from the log, so no real session exists. The stand-in has only the budget of tool calls and
		// whether the episode is over.
		next = Session{State: Episode[struct{}]{Budget: RoundBudget(step.Budget), Over: step.Transition.Done}, Workspace: at.Workspace}
	}
	return next, step.Transition, err
}
