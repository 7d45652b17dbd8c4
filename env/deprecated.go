package env

import (
	"context"

	"focus/internal/resume/replies"
	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [Session].
type World = Session

// Deprecated: Use [Abilities.Branching].
func BranchingOf(e Env) Branching { return e.Abilities().Branching() }

// Deprecated: Use [Abilities.Tools].
func (e *ToolEnv[S]) Tools() []rollout.ToolSchema { return e.schemas() }

// Deprecated: Use [Abilities.Immutable].
func (e *ToolEnv[S]) Immutable() {}

// Deprecated: Use [Abilities.Task]. focus does not look for this interface.
type Family interface {
	Env
	Task(seed int64, index int) rollout.Task
}

// Deprecated: Use [Abilities.Fork]. focus does not look for this interface.
type Forker interface {
	Fork(ctx context.Context, s Session) (Session, error)
}

// Deprecated: Use [Abilities.Immutable]. focus does not look for this interface.
type Immutable interface{ Immutable() }

// Deprecated: Use [Abilities.ObservationHash]. focus does not look for this interface.
type Replayer interface {
	ObservationHash(t *rollout.Transition) string
}

// Deprecated: Use [Abilities.Score]. focus does not look for this interface.
type Scorer interface {
	Score(ctx context.Context, s Session) (*float64, error)
}

// Deprecated: Use [Abilities.CheckTask]. focus does not look for this interface.
type TaskChecker interface {
	CheckTask(ctx context.Context, task rollout.Task) error
}

// Deprecated: Use [Abilities.Tools]. focus does not look for this interface.
type Tooled interface{ Tools() []rollout.ToolSchema }

// Logged returns e with the log of the run that calls it. Outside a run it changes nothing.
//
// Deprecated: Use [WithLog].
func Logged(e Env) Env { return logged{e, replies.OfLogged} }
