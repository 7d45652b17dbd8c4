package env

import (
	"context"

	"focus/rollout"
)

// Session is the state of an environment for one rollout.
type Session struct {
	// State is an immutable value of the environment's own type, or a handle of a
	// session that is kept elsewhere; see [Abilities].Fork. A state with named
	// counters implements [Counters].
	State any
	// Workspace is the part that can change; nil when there is none.
	Workspace rollout.Workspace
}

// Start is a session before the first action.
type Start struct {
	Session Session
	// Messages is the first conversation: system prompt and task.
	Messages []rollout.Message
	// Tools are what the model may call in this task, until a [rollout.Transition] names others. Nil stands for
	// [Abilities].Tools, and an empty list for none. Nobody may write to the list afterwards.
	Tools []rollout.ToolSchema
}

// Env answers the actions of rollouts and scores them. All rollouts share one
// Env, so it is safe for concurrent use; what belongs to one rollout is in its
// [Session].
//
// A mistake of the policy is reported in the transition. An error means that the
// environment itself broke: it counts as an infrastructure failure, the rollout
// is tried again, and it gets no score.
type Env interface {
	// Reset starts a session for a task. The same task gives an equal session.
	Reset(ctx context.Context, task rollout.Task) (Start, error)
	// Step applies an action. It does not change s.State; it may write to the
	// workspace.
	Step(ctx context.Context, s Session, a rollout.Action) (Session, *rollout.Transition, error)
	// Finish applies the reply to the final instruction. Its transition is done.
	Finish(ctx context.Context, s Session, a rollout.Action) (Session, *rollout.Transition, error)
	// Abilities says what else the environment can do.
	Abilities() Abilities
}

// Counters is a state with named counters, such as calls_remaining and calls_max
// of [RoundBudget]. WithCounter returns a new state.
type Counters interface {
	Counter(name string) (value int, ok bool)
	WithCounter(name string, value int) any
}
