package wiring

import (
	"context"

	"focus/agent"
	"focus/env"
	"focus/internal/batch/engine"
	"focus/rollout"
)

// Loop adapts the built-in agent loop to the interface [engine.Player].
type Loop struct {
	*agent.Agent
	can env.Abilities
}

// NewLoop returns the player of an agent.
func NewLoop(c agent.Config) (Loop, error) {
	a, err := agent.New(c)
	if err != nil {
		return Loop{}, err
	}
	return Loop{a, c.Env.Abilities()}, nil
}

// Abilities implements [engine.Player].
func (p Loop) Abilities() engine.Abilities {
	return engine.Abilities{
		Branching: p.can.Branching(), PlayOnce: p.can.PlayOnce, MaxSessions: p.can.MaxSessions, MaxSteps: p.MaxSteps(),
		Parser: p.Dialect(), Tools: p.usualTools, Start: p.Start, Next: p.Next, Follow: p.follow,
	}
}

// usualTools returns the tools of a task that are known without a reset.
func (p Loop) usualTools(task rollout.Task) []rollout.ToolSchema {
	return p.Tools(rollout.State{Task: task})
}

// follow replays the solved conversation of a task with the run's log of replies.
func (p Loop) follow(ctx context.Context, e agent.Expansion) (start, end rollout.State, err error) {
	return p.WithLog(e.Log).WithReplies(e.Replies).Follow(ctx, e.Task, e.Branch)
}
