package cmd

import (
	"errors"

	"focus/agent"
	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/program"
	"focus/env"
	"focus/internal/config"
	"focus/rollout"
)

type (
	// Player plays the rollouts of a job in place of the agent loop.
	Player = engine.Player
	// PlayerAbilities say what else a [Player] can do.
	PlayerAbilities = engine.Abilities
	// Program describes a [Player] that writes its own prompts, has its own tools, and plays each branch to
	// its end. Its job needs no environment, and the keys that only the agent loop can apply are refused.
	// The configuration of such a player has the method `Program() cmd.Program`.
	Program = job.Program
)

// RegisterPlayer adds a kind for the key `player`. build gets the opened policy, environment and limits
// of a source. The player must ask [agent.Expansion].Replies for its replies, so that they are logged.
func RegisterPlayer[C any](r *Registry, kind, doc string, build func(C, agent.Config) (Player, error)) {
	config.Register(&r.Players, kind, doc, func(d job.Deps, c C) (Player, error) { return build(c, *d.Agent) })
}

// registerPlayers adds the players that come with focus, beside the agent loop.
func registerPlayers(r *Registry) {
	job.Register(&r.Players, job.Kind{
		Name: program.Name, Doc: "an agent program of yours, which calls the OpenAI or Anthropic API",
		PathIsFile: true,
	}, openProgram)
}

// programConfig has the keys of `player: program`, and tells the job what they mean for it.
type programConfig struct {
	program.Config `yaml:",inline"`
}

func (c programConfig) Program() Program { return Program{Process: c.Starts()} }

func (c programConfig) HandsOut() bool { return !c.Starts() && c.Path == "" }

func (c programConfig) CheckWithoutSandbox() error {
	if c.Agent != "" {
		return errors.New("player.agent: runs the model's commands, so it needs the sandbox of `env: terminal`")
	}
	return nil
}

func openProgram(d job.Deps, c programConfig) (Player, error) {
	source, plan := d.Player, d.Player.Plan
	server, err := source.Gateway()
	if err != nil {
		return nil, err
	}
	queue, _ := plan.Rollouts.(*program.RolloutQueue)
	p, err := program.New(d.Context, c.Config, program.Job{
		Gateway:        server,
		Agent:          *d.Agent,
		Python:         d.Python,
		Sandboxes:      d.Sandboxes,
		Outages:        plan.Config.Outages,
		Interpreter:    plan.Config.Python.Interpreter,
		Rollouts:       queue,
		MustReward:     source.MustReward,
		RewardsOutcome: source.RewardsOutcome,
		Hint:           source.Hint,
		Tasks:          source.Tasks,
		WithPictures:   source.WithPictures(),
		Notice:         d.Notice,
		Warnings:       plan.Warnings,
		Source:         source.Name,
	})
	if err != nil {
		return nil, err
	}
	return programPlayer{p}, nil
}

// programPlayer is an agent program as a player.
type programPlayer struct{ *program.Player }

func (p programPlayer) Bounds(from rollout.State, _ int) (turns, tokens int) {
	return p.Model.Bounds(from)
}

func (p programPlayer) Abilities() PlayerAbilities {
	return PlayerAbilities{Branching: env.ByReplay, PlayOnce: true, Parser: p.Parser(), Code: p.Code()}
}
