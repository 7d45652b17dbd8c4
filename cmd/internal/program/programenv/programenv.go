// Package programenv has the environment that stands for an agent program while a context manager folds its history.
// The program runs its own tools and gets its own reward, so this environment does neither.
package programenv

import (
	"context"
	"errors"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// These errors refuse what a manager can do only in the agent's own loop.
var (
	ErrWrites = errors.New("a program decides how its replies begin, so a context manager cannot write into them: add the text to the messages instead")
	ErrActs   = errors.New("a program runs its own tools, so a context manager cannot call them: ask without the tools of the task")
)

// Env begins a conversation with the messages and the tools of the task that it is given.
type Env struct{}

// Is reports whether e stands for a program.
func Is(e env.Env) bool { return e == env.Env(Env{}) }

// Abilities says that the tools are not known in advance, and that a rollout which ends gets no score from here.
func (Env) Abilities() env.Abilities {
	return env.Abilities{RowTools: true, Score: func(context.Context, env.Session) (*float64, error) { return nil, nil }}
}

// Reset returns the messages and the tools of the task.
func (Env) Reset(_ context.Context, task rollout.Task) (env.Start, error) {
	return env.Start{Messages: task.Messages, Tools: task.Tools}, nil
}

// Step stops the job. Only the sub-agent of a manager can call it.
func (Env) Step(_ context.Context, s env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return s, nil, blame.Mark(blame.Job, ErrActs)
}

// Finish is like Step.
func (e Env) Finish(ctx context.Context, s env.Session, action rollout.Action) (env.Session, *rollout.Transition, error) {
	return e.Step(ctx, s, action)
}
