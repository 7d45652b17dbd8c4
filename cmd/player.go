package cmd

import (
	"focus/agent"
	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/job"
	"focus/internal/config"
)

type (
	// Player plays the rollouts of a job in place of the agent loop.
	Player = engine.Player
	// PlayerAbilities say what else a [Player] can do.
	PlayerAbilities = engine.Abilities
)

// RegisterPlayer adds a kind for the key `player`. build gets the opened policy, environment and limits
// of a source. The player must ask [agent.Expansion].Replies for its replies, so that they are logged.
func RegisterPlayer[C any](r *Registry, kind, doc string, build func(C, agent.Config) (Player, error)) {
	config.Register(&r.Players, kind, doc, func(d job.Deps, c C) (Player, error) { return build(c, *d.Agent) })
}
