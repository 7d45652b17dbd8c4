package cmd

import (
	"focus/cmd/internal/run/job"
	contexts "focus/context"
	"focus/env"
	"focus/internal/config"
	"focus/parser"
	"focus/policy"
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
	job.RegisterPolicy(r, job.Kind{Name: kind, Doc: doc}, zero, withoutDeps(build))
}

// RegisterContext adds a context manager.
func RegisterContext[C any](r *Registry, kind, doc string, build func(C) (contexts.Manager, error)) {
	config.Register(&r.Managers, kind, doc, func(_ job.Deps, c C) (contexts.Manager, error) { return build(c) })
}

// RegisterCompactor adds a context manager that compacts. Its section also takes
// `trigger` and `no_step`. build gets that trigger, or nil if the section has none.
func RegisterCompactor[C any](r *Registry, kind, doc string, build func(C, contexts.Trigger) (contexts.Manager, error)) {
	config.Register(&r.Managers, kind, doc, func(d job.Deps, c compactorConfig[C]) (contexts.Manager, error) {
		return c.Step.apply(c.Triggered.manager(r, d, build))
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
	registerEnvs(r)
	registerPolicies(r)
	registerPlayers(r)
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
	adviseKinds(r)
	return r
}
