package kinds

import (
	"context"

	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/python"
	"focus/env/reward"
	"focus/env/reward/codetests"
	"focus/env/terminal"
	"focus/internal/config"
)

// RegisterSandboxEnv implements [focus/cmd.RegisterSandboxEnv].
func RegisterSandboxEnv[C any](r *job.Registry, kind, doc string, build func(C, terminal.Job) (env.Env, error)) {
	config.Register(&r.Envs, kind, doc, func(d job.Deps, c C) (env.Env, error) { return build(c, terminalJob(d)) })
}

func terminalJob(d job.Deps) terminal.Job {
	return terminal.Job{
		Sandbox:  sandboxConfig(d),
		Python:   d.Interpreter.Interpreter,
		Branches: d.Branches,
		Rewards:  d.Rewards,
		Resumes:  !d.Driven,
	}
}

// sandboxConfig returns the section `sandbox`. Harbor is that of the job's Python.
func sandboxConfig(d job.Deps) terminal.Sandbox {
	c := d.Sandbox.Config(d.Notice)
	c.Job = d.Sandboxes
	c.Warnings = d.Warnings
	if c.Harbor != nil {
		c.Harbor.Python = d.Interpreter.Interpreter
	}
	return c
}

// RegisterSandboxReward implements [focus/cmd.RegisterSandboxReward].
func RegisterSandboxReward[C any](r *job.Registry, kind, doc string, build func(context.Context, C, python.Config, codetests.Sandbox) (reward.Reward, error)) {
	registerReward(r, usersReward(r, kind, doc), func(d job.Deps, c C) (reward.Reward, error) {
		return build(d.Context, c, d.Interpreter, sandboxConfig(d))
	})
}
