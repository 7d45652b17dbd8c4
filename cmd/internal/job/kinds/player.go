package kinds

import (
	"errors"

	"focus/agent"
	"focus/cmd/internal/job"
	"focus/cmd/internal/program"
	"focus/env"
	"focus/internal/batch/engine"
	"focus/internal/config"
	"focus/rollout"
)

// RegisterPlayer implements [focus/cmd.RegisterPlayer].
func RegisterPlayer[C any](r *job.Registry, kind, doc string, build func(C, agent.Config) (engine.Player, error)) {
	config.Register(&r.Players, kind, doc, func(d job.Deps, c C) (engine.Player, error) { return build(c, *d.Agent) })
}

// registerPlayers adds the players that come with focus, beside the agent loop.
func registerPlayers(r *job.Registry) {
	job.Register(&r.Players, job.Kind{
		Name: program.Name, Doc: "an agent program of yours, which calls the OpenAI or Anthropic API",
		PathIsFile: true,
	}, openProgram)
}

// programConfig has the keys of `player: program`, and tells the job what they mean for it.
type programConfig struct {
	program.Config `yaml:",inline"`
}

func (c programConfig) Program() job.Program { return job.Program{Process: c.Starts(), Folds: true} }

func (c programConfig) HandsOut() bool { return !c.Starts() && c.Path == "" }

func (c programConfig) CheckWithoutSandbox() error {
	if c.Agent != "" {
		return errors.New("player.agent: runs the model's commands, so it needs the sandbox of `env: terminal`")
	}
	return nil
}

func openProgram(d job.Deps, c programConfig) (engine.Player, error) {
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
		OnlyObserved:   source.OnlyObserved,
		RewardsOutcome: source.RewardsOutcome,
		ReadsReply:     source.ReadsReply,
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

func (p programPlayer) Abilities() engine.Abilities {
	return engine.Abilities{Branching: env.ByReplay, PlayOnce: true, Parser: p.Parser(), Code: p.Code()}
}
