package cmd

import (
	"context"

	"focus/agent"
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	contexts "focus/context"
	"focus/env"
	"focus/env/python"
	"focus/env/reward"
	"focus/env/reward/codetests"
	"focus/env/terminal"
	"focus/parser"
	"focus/policy"
	"focus/search"
	"focus/search/credit"
)

// Registry holds the kinds that a job file can use.
type Registry = job.Registry

// Builtin returns a registry with every kind that comes with focus.
func Builtin() *Registry {
	return kinds.Builtin()
}

// RegisterEnv adds an environment. Its section also takes `on_error`. C is its configuration: a struct with yaml tags,
// and a Validate method if it needs one. doc is one line that describes the kind.
// build may also be called only to read the abilities, so leave slow work to their Probe.
func RegisterEnv[C any](r *Registry, kind, doc string, build func(C) (env.Env, error)) {
	kinds.RegisterEnv(r, kind, doc, build)
}

// RegisterPolicy adds a model.
func RegisterPolicy[C any](r *Registry, kind, doc string, build func(C) (policy.Policy, error)) {
	kinds.RegisterPolicy(r, kind, doc, build)
}

// RegisterContext adds a context manager.
func RegisterContext[C any](r *Registry, kind, doc string, build func(C) (contexts.Manager, error)) {
	kinds.RegisterContext(r, kind, doc, build)
}

// RegisterCompactor adds a context manager that compacts. Its section also takes
// `trigger` and `no_step`. build gets that trigger, or nil if the section has none.
func RegisterCompactor[C any](r *Registry, kind, doc string, build func(C, contexts.Trigger) (contexts.Manager, error)) {
	kinds.RegisterCompactor(r, kind, doc, build)
}

// RegisterTrigger adds a trigger. The section of a context manager names it with
// `trigger:`.
func RegisterTrigger[C any](r *Registry, kind, doc string, build func(C) (contexts.Trigger, error)) {
	kinds.RegisterTrigger(r, kind, doc, build)
}

// RegisterParser adds a parser.
func RegisterParser[C any](r *Registry, kind, doc string, build func(C) (parser.Parser, error)) {
	kinds.RegisterParser(r, kind, doc, build)
}

// RegisterStrategy adds a search strategy. Its section also takes the keys of every
// strategy: budget, gate, order, branch_points and proposal.
func RegisterStrategy[C any](r *Registry, kind, doc string, build func(C) (search.Strategy, error)) {
	kinds.RegisterStrategy(r, kind, doc, build)
}

// RegisterStrategyDefaults is [RegisterStrategy] with defaults: a key that is absent keeps
// its value of defaults.
func RegisterStrategyDefaults[C any](r *Registry, kind, doc string, defaults C, build func(C) (search.Strategy, error)) {
	kinds.RegisterStrategyDefaults(r, kind, doc, defaults, build)
}

// RegisterSandboxEnv is [RegisterEnv] for an environment that is built on [terminal.New]. build also gets
// what that function must know of the job, such as its section `sandbox` and whether its search branches.
func RegisterSandboxEnv[C any](r *Registry, kind, doc string, build func(C, terminal.Job) (env.Env, error)) {
	kinds.RegisterSandboxEnv(r, kind, doc, build)
}

// RegisterSandboxReward is [RegisterReward] for a reward that is built on [codetests.New]. build also gets
// the job's sections `python` and `sandbox`, and a context that ends if the job is stopped before it starts.
func RegisterSandboxReward[C any](r *Registry, kind, doc string, build func(context.Context, C, python.Config, codetests.Sandbox) (reward.Reward, error)) {
	kinds.RegisterSandboxReward(r, kind, doc, build)
}

// RegisterReward adds a reward. Its section also takes `as`, `weight` and `on_error`, and `text` if
// the reward has [reward.Reward].Input. build is called once for a job, before anything is played. A command that must know the limits or the rows
// without opening the job, such as `focus tasks`, builds the reward too and closes it at once.
func RegisterReward[C any](r *Registry, kind, doc string, build func(C) (reward.Reward, error)) {
	kinds.RegisterReward(r, kind, doc, build)
}

// RegisterPlayer adds a kind for the key `player`. build gets the opened policy, environment and limits
// of a source. The player must ask [agent.Expansion].Replies for its replies, so that they are logged.
func RegisterPlayer[C any](r *Registry, kind, doc string, build func(C, agent.Config) (Player, error)) {
	kinds.RegisterPlayer(r, kind, doc, build)
}

// RegisterEstimator adds a credit estimator.
func RegisterEstimator[C any](r *Registry, kind, doc string, build func(C) (Estimator, error)) {
	kinds.RegisterEstimator(r, kind, doc, build)
}

// RegisterMethod adds a credit estimator that consists of a method and the common
// [credit.Options]. M is a struct, and its yaml tags are further keys. A key that is absent
// keeps its value of defaults.
func RegisterMethod[M credit.Method](r *Registry, kind, doc string, defaults M) {
	kinds.RegisterMethod(r, kind, doc, defaults)
}

// RegisterValue adds a value model.
func RegisterValue[C any](r *Registry, kind, doc string, build func(C) (ValueModel, error)) {
	kinds.RegisterValue(r, kind, doc, build)
}
