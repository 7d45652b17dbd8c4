package main

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"focus/agent"
	"focus/cmd"
	contexts "focus/context"
	"focus/env"
	"focus/env/reward"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// gives returns a function that builds part, whatever the section of the job says.
func gives[T any](part T) func(Config) (T, error) {
	return func(Config) (T, error) { return part, nil }
}

type player struct{ *agent.Agent }

func (player) Abilities() cmd.PlayerAbilities { return cmd.PlayerAbilities{} }

// Each Register function works from another module: a job that names the new kind is played.
func TestEveryKindCanBeAdded(t *testing.T) {
	var valued atomic.Bool
	half := func(_ context.Context, states []rollout.State) []*float64 {
		valued.Store(true)
		return slices.Repeat([]*float64{new(0.5)}, len(states))
	}
	method := credit.Broadcast{Base: credit.BaseRLOO}

	r := cmd.Builtin()
	cmd.RegisterEnv(r, "sums", "", func(Config) (env.Env, error) { return New() })
	cmd.RegisterPolicy(r, "mine", "", gives[policy.Policy](scripted.New(scripted.Say("7"))))
	cmd.RegisterParser(r, "mine", "", gives(parser.Hermes()))
	cmd.RegisterReward(r, "mine", "", gives(reward.Env()))
	cmd.RegisterValue(r, "mine", "", gives(cmd.ValueModel{Values: half}))
	cmd.RegisterContext(r, "mine", "", gives[contexts.Manager](contexts.AppendOnly{}))
	cmd.RegisterTrigger(r, "mine", "", gives[contexts.Trigger](contexts.PromptTokens{Max: 5000}))
	cmd.RegisterCompactor(r, "recent", "", func(_ Config, t contexts.Trigger) (contexts.Manager, error) {
		return contexts.NewKeepRecent(2, t)
	})
	cmd.RegisterStrategy(r, "mine", "", gives(search.Group{Size: 2}.Strategy()))
	cmd.RegisterStrategyDefaults(r, "pair", "", search.Group{Size: 2}, func(g search.Group) (search.Strategy, error) {
		return g.Strategy(), nil
	})
	cmd.RegisterEstimator(r, "mine", "", gives(cmd.EstimatorOf(credit.Estimator{Method: method, Options: credit.DefaultOptions()})))
	cmd.RegisterMethod(r, "method", "", method)
	cmd.RegisterPlayer(r, "mine", "", func(_ Config, c agent.Config) (cmd.Player, error) {
		a, err := agent.New(c)
		return player{a}, err
	})

	for _, keys := range [][]string{
		{"parser=mine", "reward=mine", "context=mine", "search=mine", "credit=mine"},
		{"context={kind: recent, trigger: mine}", "search=pair", "credit=method", "player=mine"},
		{"search=puct", "value=mine"},
	} {
		args := []string{"run", "job.yaml", "--out", t.TempDir(), "--set", "policy=mine"}
		for _, key := range keys {
			args = append(args, "--set", key)
		}
		var errs strings.Builder
		if code := cmd.Run(t.Context(), r, args, io.Discard, &errs); code != cmd.ExitDone {
			t.Errorf("%v: exit code %d: %s", keys, code, &errs)
		}
	}
	if !valued.Load() {
		t.Error("the value model was never asked")
	}
}
