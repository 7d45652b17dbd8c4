package engine

import (
	"context"

	"focus/agent"
	"focus/env"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// Source plays and scores one kind of task.
type Source struct {
	Player Player
	// Rewards replace those of the environment, if there are any.
	Rewards []Reward
	// Single says that there is no environment, so that each rollout is one reply.
	Single bool
}

// Player plays rollouts. The agent loop is one. Another player can use a different program.
type Player interface {
	// Play plays an expansion and returns its checkpoints. The last one is where the
	// expansion ended, also after an error. An error is a failure of the infrastructure.
	// The job then plays the expansion again, but not after a [policy.Error], nor after an
	// error that has a Cause method and is not Temporary.
	Play(ctx context.Context, e agent.Expansion) ([]agent.Checkpoint, error)
	// Bounds returns the maximum number of turns and of sampled tokens of an expansion.
	Bounds(s rollout.State, decisions int) (turns, tokens int)
	Abilities() Abilities
}

// Abilities say what else a player can do. A function is nil if it cannot.
type Abilities struct {
	// Branching and PlayOnce are as in [env.Abilities].
	Branching env.Branching
	PlayOnce  bool
	// Parser is the name of the parser that reads the replies.
	Parser string
	// Tools returns the tools that the model has in a task.
	Tools func(rollout.Task) []rollout.ToolSchema
	// Start begins a rollout without asking for a reply, and Next returns the next prompt of a state.
	Start func(ctx context.Context, task rollout.Task, branch string) (rollout.State, error)
	Next  func(rollout.State) (policy.Prompt, error)
}

// Bound returns the most turns and tokens that an expansion may cost. Folds, prompts, tool
// calls and time are not known in advance.
func (s *Source) Bound(from *search.Node, p search.Pick) search.Cost {
	turns, tokens := s.Player.Bounds(from.State, p.Decisions)
	return search.Cost{Leaves: 1, Turns: turns, GeneratedTokens: tokens}
}

// source is a Source while the engine runs.
type source struct {
	*Source
	can     Abilities
	judge   judge
	breaker breaker[*active]
}

func (s *source) tools(t rollout.Task) []rollout.ToolSchema {
	if s.can.Tools == nil {
		return nil
	}
	return s.can.Tools(t)
}
