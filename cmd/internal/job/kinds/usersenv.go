package kinds

import (
	"errors"
	"reflect"

	"focus/cmd/internal/job"
	"focus/env"
	"focus/internal/config"
	"focus/internal/turn/scoring"
)

// RegisterEnv implements [focus/cmd.RegisterEnv].
func RegisterEnv[C any](r *job.Registry, kind, doc string, build func(C) (env.Env, error)) {
	config.Register(&r.Envs, kind, doc, withoutDeps(build))
	if reflect.TypeFor[C]().Kind() != reflect.Struct || r.Envs.Key(config.Section{Kind: kind}, "on_error") != nil {
		return
	}
	config.Register(&r.Envs, kind, doc, func(_ job.Deps, c EnvKeys[C]) (env.Env, error) { return build(c.Own) })
}

// EnvKeys has the keys of an environment that a user has written in Go, and those of every such environment.
type EnvKeys[C any] struct {
	Own C `yaml:",inline"`
	// OnError says what a rollout gets if the environment breaks on a reply: 0 with `zero`, and no reward with `skip`.
	// Default: the job stops.
	OnError string `yaml:"on_error"`
}

// Validate reports every problem of the keys.
func (c EnvKeys[C]) Validate() error {
	errs := []error{scoring.CheckOnError(c.OnError)}
	if own, ok := any(c.Own).(interface{ Validate() error }); ok {
		errs = append(errs, own.Validate())
	}
	return errors.Join(errs...)
}
