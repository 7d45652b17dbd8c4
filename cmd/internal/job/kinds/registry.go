package kinds

import (
	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/internal/config"
	"focus/parser"
	"focus/policy"
	"focus/search"
)

// RegisterPolicy implements [focus/cmd.RegisterPolicy].
func RegisterPolicy[C any](r *job.Registry, kind, doc string, build func(C) (policy.Policy, error)) {
	var zero C
	job.RegisterPolicy(r, job.Kind{Name: kind, Doc: doc}, zero, withoutDeps(build))
}

// RegisterContext implements [focus/cmd.RegisterContext].
func RegisterContext[C any](r *job.Registry, kind, doc string, build func(C) (contexts.Manager, error)) {
	config.Register(&r.Managers, kind, doc, func(_ job.Deps, c C) (contexts.Manager, error) { return build(c) })
}

// RegisterCompactor implements [focus/cmd.RegisterCompactor].
func RegisterCompactor[C any](r *job.Registry, kind, doc string, build func(C, contexts.Trigger) (contexts.Manager, error)) {
	config.Register(&r.Managers, kind, doc, func(d job.Deps, c compactorConfig[C]) (contexts.Manager, error) {
		return c.Step.apply(c.Triggered.manager(r, d, build))
	})
}

// RegisterTrigger implements [focus/cmd.RegisterTrigger].
func RegisterTrigger[C any](r *job.Registry, kind, doc string, build func(C) (contexts.Trigger, error)) {
	config.Register(&r.Triggers, kind, doc, func(_ job.Deps, c C) (contexts.Trigger, error) { return build(c) })
}

// RegisterParser implements [focus/cmd.RegisterParser].
func RegisterParser[C any](r *job.Registry, kind, doc string, build func(C) (parser.Parser, error)) {
	config.Register(&r.Parsers, kind, doc, func(_ job.Deps, c C) (parser.Parser, error) { return build(c) })
}

// RegisterStrategy implements [focus/cmd.RegisterStrategy].
func RegisterStrategy[C any](r *job.Registry, kind, doc string, build func(C) (search.Strategy, error)) {
	var zero C
	RegisterStrategyDefaults(r, kind, doc, zero, build)
}

// RegisterStrategyDefaults implements [focus/cmd.RegisterStrategyDefaults].
func RegisterStrategyDefaults[C any](r *job.Registry, kind, doc string, defaults C, build func(C) (search.Strategy, error)) {
	registerWithDeps(r, kind, doc, defaults, func(_ job.Deps, c C) (search.Strategy, error) { return build(c) })
}

func registerWithDeps[C any](r *job.Registry, kind, doc string, defaults C, build func(job.Deps, C) (search.Strategy, error)) {
	config.RegisterDefaults(&r.Strategies, kind, doc, treeConfig[C]{Own: defaults}, func(d job.Deps, c treeConfig[C]) (search.Strategy, error) {
		s, err := build(d, c.Own)
		if err != nil {
			return s, err
		}
		return c.On(c.on(s))
	})
}

// none is the configuration of a kind without keys.
type none struct{}

// Builtin returns a registry with every kind that comes with focus.
func Builtin() *job.Registry {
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
