package job

import (
	"focus/agent"
	"focus/cmd/internal/run/engine"
	"focus/env"
)

// loop is the agent loop as a player.
type loop struct {
	*agent.Agent
	can env.Abilities
}

func newLoop(c agent.Config) (loop, error) {
	can := c.Env.Abilities()
	if can.PlayOnce {
		c.Env = env.Logged(c.Env)
	}
	a, err := agent.New(c)
	return loop{a, can}, err
}

func (p loop) Abilities() engine.Abilities {
	return engine.Abilities{Branching: p.can.Branching(), PlayOnce: p.can.PlayOnce, Parser: p.Dialect(), Tools: p.ToolsOf, Start: p.Start, Next: p.Next, Follow: p.Follow}
}
