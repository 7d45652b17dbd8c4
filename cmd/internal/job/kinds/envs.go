package kinds

import (
	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/calculator"
	"focus/env/countdown"
	"focus/env/mcp"
	"focus/env/nemogym"
	"focus/env/notes"
	"focus/env/openenv"
	"focus/env/python"
	"focus/env/remote"
	"focus/env/reply"
	"focus/env/terminal"
	"focus/internal/batch/tally"
)

// registerEnvs adds the environments that come with focus.
func registerEnvs(r *job.Registry) {
	nothing := &job.Needs{}
	job.Register(&r.Envs, job.Kind{
		Name: calculator.Name, Doc: "arithmetic in several turns, with a calculator tool and a submit tool",
		Needs: nothing,
	}, func(_ job.Deps, c calculator.Config) (env.Env, error) { return calculator.New(c) })

	job.Register(&r.Envs, job.Kind{
		Name: countdown.Name, Doc: "reach a target from given numbers; the answer is text, without tools",
		Needs: nothing, NoMistakeTurn: true,
	}, func(_ job.Deps, c countdown.Config) (env.Env, error) { return countdown.New(c) })

	job.Register(&r.Envs, job.Kind{
		Name: notes.Name, Doc: "find facts in generated notes, with a search tool and a read tool",
		Needs: nothing, NoMistakeTurn: true,
	}, func(_ job.Deps, c notes.Config) (env.Env, error) { return notes.New(c) })

	job.Register(&r.Envs, job.Kind{
		Name: reply.Name, Doc: "one reply to the prompt of the task, which `reward` scores; the default if the job has a reward",
		Needs: nothing, NoMistakeTurn: true,
	}, func(_ job.Deps, c reply.Config) (env.Env, error) { return reply.New(c) })

	job.Register(&r.Envs, job.Kind{
		Name: "python", Doc: "an environment that is written in Python: your own class, or one of a package such as textarena",
		Needs: &job.Needs{WritesPrompt: true}, Faster: fasterPython("env"), InPython: true, PathIsFile: true,
		UnscoredHint: "focus takes the methods of the class for tools and finds no get_reward; if `step` takes the model's reply as text, set env.convention to gymnasium",
	}, func(d job.Deps, c python.EnvConfig) (env.Env, error) {
		w := d.Python.Env(c, d.Seed)
		w.Whole = !d.Branches
		w.Starts = d.Starts
		w.Folds = d.Folds
		w.TasksWanted = d.TasksWanted
		return w, nil
	})

	job.Register(&r.Envs, job.Kind{
		Name: terminal.Name, Doc: "a shell in a sandbox whose files branch; the tests of the task score it",
		Needs: &job.Needs{Terminal: true},
	}, func(d job.Deps, c terminal.Config) (env.Env, error) { return terminal.New(c, terminalJob(d)) })

	job.Register(&r.Envs, job.Kind{
		Name: openenv.Name, Doc: "an OpenEnv server",
		Needs: &job.Needs{WritesPrompt: true}, Service: true,
	}, func(d job.Deps, c openenv.Config) (env.Env, error) {
		c.Config = inJob(d, c.Config)
		return openenv.New(c)
	})

	job.Register(&r.Envs, job.Kind{
		Name: mcp.Name, Doc: "the tools of an MCP server; `reward` scores the rollouts",
		Needs: nothing, Service: true,
	}, func(d job.Deps, c mcp.Config) (env.Env, error) {
		c.Config = inJob(d, c.Config)
		return mcp.New(c)
	})

	job.Register(&r.Envs, job.Kind{
		Name: nemogym.Name, Doc: "a resources server of NeMo-Gym",
		Needs: nothing, Service: true,
	}, func(d job.Deps, c nemogym.Config) (env.Env, error) {
		c.Config = inJob(d, c.Config)
		return nemogym.New(c)
	})
}

// inJob adds to the keys of a server what the job says for all of its parts.
func inJob(d job.Deps, c remote.Config) remote.Config {
	c.Run = string(d.Run)
	c.Outage, c.NotOutage = job.OutagePatterns(d, c.Outage, c.NotOutage)
	return c
}

func fasterPython(section string) tally.Remedy {
	return tally.Change("raise", "python.workers", " if the code computes, `"+section+".threads` if it waits, `run.concurrency` if it is async")
}
