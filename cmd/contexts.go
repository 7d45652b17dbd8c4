package cmd

import (
	"errors"
	"fmt"

	"focus/cmd/internal/run/job"
	contexts "focus/context"
	"focus/env"
	"focus/internal/config"
)

// registerContexts adds the context managers and triggers that come with focus.
func registerContexts(r *Registry) {
	RegisterTrigger(r, "prompt_tokens", "fires when the prompt is longer than max tokens", func(t contexts.PromptTokens) (contexts.Trigger, error) { return t, nil })
	RegisterTrigger(r, "state_counter", "fires when a counter of the environment reaches 0, and resets the counter", func(t contexts.StateCounter) (contexts.Trigger, error) { return t, nil })
	config.Register(&r.Triggers, "any_of", "fires when one of several triggers fires", func(d job.Deps, c anyOfConfig) (contexts.Trigger, error) {
		list := make([]contexts.Trigger, len(c.Triggers))
		var errs []error
		for i, s := range c.Triggers {
			t, err := r.Triggers.Build(d, s)
			list[i], errs = t, append(errs, err)
		}
		return contexts.NewAnyOf(list...), errors.Join(errs...)
	})

	RegisterContext(r, "append_only", "shows the whole conversation and never compacts it", func(m contexts.AppendOnly) (contexts.Manager, error) { return m, nil })
	RegisterContext(r, "segments", "samples one long reply in chunks, so that a search can branch within it", func(m contexts.Segments) (contexts.Manager, error) {
		return contexts.NewSegments(m.Tokens)
	})
	RegisterCompactor(r, "keep_recent", "keeps the first messages of the task and the last messages of the conversation", func(m contexts.KeepRecent, t contexts.Trigger) (contexts.Manager, error) {
		return contexts.NewKeepRecent(m.Keep, t)
	})
	RegisterCompactor(r, "summarize", "asks the model for notes, which then replace the conversation", summarizeConfig.manager)
	RegisterContext(r, "prefix_summary", "replaces the older part of the conversation by a summary and keeps the recent part word for word", func(c contexts.PrefixSummaryConfig) (contexts.Manager, error) {
		return contexts.NewPrefixSummary(c)
	})
	RegisterContext(r, "context_tools", "gives the model tools to drop and summarise messages", func(c contextToolsConfig) (contexts.Manager, error) {
		return contexts.NewContextTools(c.operations()...)
	})
}

// triggeredConfig has the keys of a context manager, and its trigger.
type triggeredConfig[C any] struct {
	Own C `yaml:",inline"`
	// Trigger says when the context is compacted. Default: prompt_tokens, when a prompt
	// is longer than 8,192 tokens.
	Trigger config.Section `yaml:"trigger"`
}

// Validate checks the keys of the manager. The trigger checks its own.
func (c triggeredConfig[C]) Validate() error { return validate(c.Own) }

// validate calls the Validate method of c, if it has one.
func validate(c any) error {
	if v, ok := c.(interface{ Validate() error }); ok {
		return v.Validate()
	}
	return nil
}

// anyOfConfig is the configuration of any_of.
type anyOfConfig struct {
	// Triggers is the list of triggers. The context is compacted when one of them fires.
	// At least one is required.
	Triggers []config.Section `yaml:"triggers"`
}

func (c anyOfConfig) Validate() error {
	if len(c.Triggers) == 0 {
		return errors.New("triggers: needs at least one")
	}
	return nil
}

// summarizeConfig is the configuration of summarize. It names the workspace of a fold,
// because a job file cannot hold one.
type summarizeConfig struct {
	contexts.SummarizeConfig `yaml:",inline"`
	// FoldWorkspace is the workspace that the model can use during a fold. Default: the
	// workspace of the rollout. memory gives each fold a new, empty workspace in memory.
	FoldWorkspace string `yaml:"fold_workspace"`
}

func (c summarizeConfig) Validate() error {
	err := c.SummarizeConfig.Validate()
	if c.FoldWorkspace != "" && c.FoldWorkspace != "memory" {
		err = errors.Join(err, fmt.Errorf("fold_workspace: is %q, must be memory or absent", c.FoldWorkspace))
	}
	return err
}

func (c summarizeConfig) manager(t contexts.Trigger) (contexts.Manager, error) {
	own := c.SummarizeConfig
	own.Trigger = t
	if c.FoldWorkspace == "memory" {
		spaces, err := env.MemoryWorkspaces(env.MemoryConfig{})
		if err != nil {
			return nil, err
		}
		own.FoldWorkspace = spaces
	}
	return contexts.NewSummarize(own)
}

// contextToolsConfig is the configuration of context_tools.
type contextToolsConfig struct {
	// Operations that the model may use: drop, summarise. Default: both.
	Operations []string `yaml:"operations"`
}

func (c contextToolsConfig) Validate() error {
	var errs []error
	seen := map[string]bool{}
	for _, name := range c.Operations {
		if name != "drop" && name != "summarise" || seen[name] {
			errs = append(errs, fmt.Errorf("operations: has %q, must be drop or summarise, each once", name))
		}
		seen[name] = true
	}
	return errors.Join(errs...)
}

func (c contextToolsConfig) operations() []contexts.Operation {
	var out []contexts.Operation
	for _, name := range c.Operations {
		if name == "drop" {
			out = append(out, contexts.DropMessages())
			continue
		}
		out = append(out, contexts.SummariseMessages())
	}
	return out
}
