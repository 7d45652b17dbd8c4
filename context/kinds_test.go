package contexts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/internal/config"
)

// This file builds the managers that scenarios name. Package kinds tests how a job file builds them.

// triggered has the keys of a manager, and its trigger.
type triggered[C any] struct {
	Own     C              `yaml:",inline"`
	Trigger config.Section `yaml:"trigger"`
}

type keepKeys struct {
	Keep int `yaml:"keep"`
}

type summarizeKeys struct {
	contexts.SummarizeConfig `yaml:",inline"`
	Workspace                string `yaml:"fold_workspace"`
}

type toolsKeys struct {
	Operations []string `yaml:"operations"`
}

type anyOfKeys struct {
	Triggers []config.Section `yaml:"triggers"`
}

func managerKinds() *config.Registry[*testing.T, contexts.Manager] {
	r := &config.Registry[*testing.T, contexts.Manager]{What: "context manager"}
	config.Register(r, "append_only", "", func(_ *testing.T, m contexts.AppendOnly) (contexts.Manager, error) {
		return m, nil
	})
	config.Register(r, "segments", "", func(_ *testing.T, c contexts.Segments) (contexts.Manager, error) {
		m := contexts.Segments{Tokens: c.Tokens}
		return m, m.Validate()
	})
	config.Register(r, "keep_recent", "", func(t *testing.T, c triggered[keepKeys]) (contexts.Manager, error) {
		return contexts.NewKeepRecent(c.Own.Keep, buildTrigger(t, c.Trigger))
	})
	config.Register(r, "prefix_summary", "", buildPrefixSummary)
	config.Register(r, "mask_observations", "", buildMask)
	config.Register(r, "summarize", "", buildSummarize)
	config.Register(r, "context_tools", "", buildTools)
	return r
}

func buildPrefixSummary(_ *testing.T, c contexts.PrefixSummaryConfig) (contexts.Manager, error) {
	return contexts.NewPrefixSummary(c)
}

func buildMask(t *testing.T, c triggered[contexts.MaskConfig]) (contexts.Manager, error) {
	c.Own.Trigger = buildTrigger(t, c.Trigger)
	return contexts.NewMaskObservations(c.Own)
}

func buildSummarize(t *testing.T, c triggered[summarizeKeys]) (contexts.Manager, error) {
	c.Own.Trigger = buildTrigger(t, c.Trigger)
	if c.Own.Workspace == "memory" {
		spaces, err := env.MemoryWorkspaces(env.MemoryConfig{})
		require.NoError(t, err)
		c.Own.FoldWorkspace = spaces
	}
	return contexts.NewSummarize(c.Own.SummarizeConfig)
}

func buildTools(t *testing.T, c toolsKeys) (contexts.Manager, error) {
	known := map[string]contexts.Operation{"drop": contexts.DropMessages(), "summarise": contexts.SummariseMessages()}
	var operations []contexts.Operation
	for _, name := range c.Operations {
		require.Contains(t, known, name)
		operations = append(operations, known[name])
	}
	return contexts.NewContextTools(operations...)
}

// buildTrigger returns nil if the scenario names no trigger.
func buildTrigger(t *testing.T, s config.Section) contexts.Trigger {
	if !s.Given() {
		return nil
	}
	r := &config.Registry[*testing.T, contexts.Trigger]{What: "trigger"}
	config.Register(r, "prompt_tokens", "", asTrigger[contexts.PromptTokens])
	config.Register(r, "state_counter", "", asTrigger[contexts.StateCounter])
	config.Register(r, "turns", "", asTrigger[contexts.Turns])
	config.Register(r, "pages", "", asTrigger[pagesTrigger])
	config.Register(r, "any_of", "", func(t *testing.T, c anyOfKeys) (contexts.Trigger, error) {
		var members []contexts.Trigger
		for _, member := range c.Triggers {
			members = append(members, buildTrigger(t, member))
		}
		return contexts.NewAnyOf(members...), nil
	})
	trigger, err := r.Build(t, s)
	require.NoError(t, err)
	return trigger
}

func asTrigger[T contexts.Trigger](_ *testing.T, keys T) (contexts.Trigger, error) { return keys, nil }
