package calculator

import (
	"context"
	"strconv"

	"focus/env"
	"focus/env/internal/arith"
	"focus/rollout"
)

// Step implements [env.Env]. It names a turn as a mistake if it gives a wrong answer, or computes a number
// that is no part of the expression.
func (f *Family) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return withMistake(f.ToolEnv.Step(ctx, s, a))
}

// Finish implements [env.Env], and names mistakes as Step does.
func (f *Family) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return withMistake(f.ToolEnv.Finish(ctx, s, a))
}

func withMistake(s env.Session, tr *rollout.Transition, err error) (env.Session, *rollout.Transition, error) {
	ep, ok := s.State.(env.Episode[state])
	if err != nil || !ok {
		return s, tr, err
	}
	wrong := tr.Outcome != nil && *tr.Outcome == 0
	for _, m := range tr.Observations {
		// In (2+3)*4, only 5 and 20 are results of an operation. A call that gives 12 is a mistake.
		if v, err := strconv.ParseInt(m.Content, 10, 64); err == nil && !hasValue(ep.State.expression, v) {
			wrong = true
		}
	}
	if wrong {
		tr.MistakeTurn = new(rollout.ThisTurn)
	}
	return s, tr, nil
}

// hasValue reports whether an operation of the expression has the result v.
func hasValue(e *arith.Expr, v int64) bool {
	if e == nil || e.Op == 0 {
		return false
	}
	own, _ := e.Int()
	return own == v || hasValue(e.Left, v) || hasValue(e.Right, v)
}
