package cmd

import (
	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/program"
	contexts "focus/context"
	"focus/env"
	"focus/env/calculator"
	"focus/env/countdown"
	"focus/env/mcp"
	"focus/env/nemogym"
	"focus/env/notes"
	"focus/env/openenv"
	"focus/env/python"
	"focus/env/reply"
	"focus/env/terminal"
	"focus/internal/config"
	"focus/parser"
	"focus/policy"
	"focus/policy/server"
	"focus/policy/tinylm"
	"focus/policy/vllm"
	"focus/search"
)

// Registry holds the kinds that a job file can use.
type Registry = job.Registry

// RegisterEnv adds an environment. C is its configuration: a struct with yaml tags,
// and a Validate method if it needs one. doc is one line that describes the kind.
// build may also be called only to read the abilities, so leave slow work to their Probe.
func RegisterEnv[C any](r *Registry, kind, doc string, build func(C) (env.Env, error)) {
	config.Register(&r.Envs, kind, doc, func(_ job.Deps, c C) (env.Env, error) { return build(c) })
}

// RegisterPolicy adds a model.
func RegisterPolicy[C any](r *Registry, kind, doc string, build func(C) (policy.Policy, error)) {
	var zero C
	job.RegisterPolicy(r, kind, doc, zero, func(_ job.Deps, c C) (policy.Policy, error) { return build(c) })
}

// RegisterContext adds a context manager.
func RegisterContext[C any](r *Registry, kind, doc string, build func(C) (contexts.Manager, error)) {
	config.Register(&r.Managers, kind, doc, func(_ job.Deps, c C) (contexts.Manager, error) { return build(c) })
}

// RegisterCompactor adds a context manager that compacts. Its section also takes
// `trigger`. build gets that trigger, or nil if the section has none.
func RegisterCompactor[C any](r *Registry, kind, doc string, build func(C, contexts.Trigger) (contexts.Manager, error)) {
	config.Register(&r.Managers, kind, doc, func(d job.Deps, c triggeredConfig[C]) (contexts.Manager, error) {
		if !c.Trigger.Given() {
			return build(c.Own, nil)
		}
		t, err := r.Triggers.Build(d, c.Trigger)
		if err != nil {
			return nil, err
		}
		return build(c.Own, t)
	})
}

// RegisterTrigger adds a trigger. The section of a context manager names it with
// `trigger:`.
func RegisterTrigger[C any](r *Registry, kind, doc string, build func(C) (contexts.Trigger, error)) {
	config.Register(&r.Triggers, kind, doc, func(_ job.Deps, c C) (contexts.Trigger, error) { return build(c) })
}

// RegisterParser adds a parser.
func RegisterParser[C any](r *Registry, kind, doc string, build func(C) (parser.Parser, error)) {
	config.Register(&r.Parsers, kind, doc, func(_ job.Deps, c C) (parser.Parser, error) { return build(c) })
}

// RegisterStrategy adds a search strategy. Its section also takes the keys of every
// strategy: budget, gate, order, branch_points and proposal.
func RegisterStrategy[C any](r *Registry, kind, doc string, build func(C) (search.Strategy, error)) {
	var zero C
	RegisterStrategyDefaults(r, kind, doc, zero, build)
}

// RegisterStrategyDefaults is [RegisterStrategy] with defaults: a key that is absent keeps
// its value of defaults.
func RegisterStrategyDefaults[C any](r *Registry, kind, doc string, defaults C, build func(C) (search.Strategy, error)) {
	config.RegisterDefaults(&r.Strategies, kind, doc, treeConfig[C]{Own: defaults}, func(_ job.Deps, c treeConfig[C]) (search.Strategy, error) {
		s, err := build(c.Own)
		if err != nil {
			return s, err
		}
		return c.On(c.on(s))
	})
}

// none is the configuration of a kind without keys.
type none struct{}

// Builtin returns a registry with every kind that comes with focus.
func Builtin() *Registry {
	r := job.NewRegistry()
	RegisterEnv(r, calculator.Name, "arithmetic in several steps, with a calculator tool and a submit tool", func(c calculator.Config) (env.Env, error) { return calculator.New(c) })
	RegisterEnv(r, countdown.Name, "reach a target from given numbers; the answer is text, without tools", func(c countdown.Config) (env.Env, error) { return countdown.New(c) })
	RegisterEnv(r, notes.Name, "find facts in generated notes, with a search tool and a read tool", func(c notes.Config) (env.Env, error) { return notes.New(c) })
	config.Register(&r.Envs, "python", "an environment that is written in Python: your own class, or one of a package such as textarena",
		func(d job.Deps, c python.EnvConfig) (env.Env, error) {
			w := d.Python.Env(c, d.Seed)
			w.Whole, w.Starts, w.Folds, w.Earlier = !d.Branches, d.Starts, d.Folds, d.Earlier
			return w, nil
		})
	config.Register(&r.Envs, openenv.Name, "an OpenEnv server", func(d job.Deps, c openenv.Config) (env.Env, error) {
		c.Run = string(d.Run)
		return openenv.New(c)
	})
	config.Register(&r.Envs, mcp.Name, "the tools of an MCP server; `reward` scores the rollouts", func(d job.Deps, c mcp.Config) (env.Env, error) {
		c.Run = string(d.Run)
		return mcp.New(c)
	})
	config.Register(&r.Envs, nemogym.Name, "a resources server of NeMo-Gym", func(d job.Deps, c nemogym.Config) (env.Env, error) {
		c.Run = string(d.Run)
		return nemogym.New(c)
	})
	RegisterSandboxEnv(r, terminal.Name, "a shell in a sandbox whose files branch; the tests of the task score it",
		func(c terminal.Config, j terminal.Job) (env.Env, error) { return terminal.New(c, j) })
	RegisterEnv(r, reply.Name, "one reply to the prompt of the task, which `reward` scores; the default if the job has a reward", func(c reply.Config) (env.Env, error) { return reply.New(c) })

	job.RegisterPolicy(r, "tinylm", "the embedded model, or a checkpoint of the Llama or Qwen3 family", tinylm.PolicyConfig{}, openTinylm)
	job.RegisterPolicy(r, "server", "one or more replicas of vLLM, SGLang or llama-server", server.Defaults(), openServer)
	job.RegisterPolicy(r, "vllm", "one vLLM server; deprecated, use the kind server", vllm.Defaults(), openVLLM)
	RegisterPolicy(r, "openai", "any OpenAI-compatible chat API, for evaluation; its rows are not trainable", openChat)
	// A script cannot score tokens, so it is no kind of teacher.
	config.Register(&r.Policies, "scripted", "replies from a file, to try a job without a model; its rows are not trainable",
		func(_ job.Deps, c scriptedConfig) (policy.Policy, error) { return openScripted(c) })

	config.Register(&r.Players, program.Name, "an agent program of yours, which calls the OpenAI or Anthropic API", openProgram)

	registerContexts(r)

	RegisterParser(r, "auto", "the parser that fits the model's chat template; the default",
		func(k parserKeys) (parser.Parser, error) { return parser.Auto(k.forJob), k.Validate() })
	for _, d := range parser.Dialects() {
		RegisterParser(r, d.Name, "replies of the dialect "+d.Name, func(k parserKeys) (parser.Parser, error) { return k.forJob(d.New()) })
	}

	registerSearch(r)
	registerCredit(r)
	registerValue(r)
	registerRewards(r)
	describeKinds(r)
	adviseKinds(r)
	return r
}
