package kinds

import (
	"errors"
	"fmt"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/method"
	contexts "focus/context"
	"focus/env"
	"focus/internal/config"
	"focus/internal/config/defaults"
)

// registerContexts adds the context managers and triggers that come with focus.
func registerContexts(r *job.Registry) {
	RegisterTrigger(r, "prompt_tokens", "fires when the prompt is longer than max tokens", func(t contexts.PromptTokens) (contexts.Trigger, error) { return t, nil })
	RegisterTrigger(r, "state_counter", "fires when a counter of the environment reaches 0, and resets the counter", func(t contexts.StateCounter) (contexts.Trigger, error) { return t, nil })
	RegisterTrigger(r, "turns", "fires after a number of replies", func(t contexts.Turns) (contexts.Trigger, error) { return t, nil })
	config.Register(&r.Triggers, "any_of", "fires when one of several triggers fires", func(d job.Deps, c anyOfConfig) (contexts.Trigger, error) {
		list := make([]contexts.Trigger, len(c.Triggers))
		var errs []error
		for i, s := range c.Triggers {
			t, err := r.Triggers.Build(d, s)
			list[i], errs = t, append(errs, err)
		}
		return contexts.NewAnyOf(list...), errors.Join(errs...)
	})

	job.Register(&r.Managers, job.Kind{Name: "append_only", Doc: "shows the whole conversation and never compacts it", KeepsMessages: true},
		func(_ job.Deps, m contexts.AppendOnly) (contexts.Manager, error) { return m, nil })
	job.Register(&r.Managers, job.Kind{
		Name: "segments", Doc: "samples each reply in parts, so that a search can branch within it",
		KeepsMessages: true, CutsReplies: true,
	}, withoutDeps(segmentsConfig.manager))
	RegisterCompactor(r, "keep_recent", "keeps the first messages of the task and the last messages of the conversation", keepRecentConfig.manager)
	config.Register(&r.Managers, "mask_observations", "puts a placeholder in the place of old observations", func(d job.Deps, c triggeredConfig[contexts.MaskConfig]) (contexts.Manager, error) {
		return c.manager(r, d, func(own contexts.MaskConfig, t contexts.Trigger) (contexts.Manager, error) {
			own.Trigger = t
			return contexts.NewMaskObservations(own)
		})
	})
	job.Register(&r.Managers, job.Kind{Name: "workspace", Doc: "gives the model tools to store texts and recall them, also in a fold", KeepsMessages: true},
		func(_ job.Deps, c env.MemoryConfig) (contexts.Manager, error) { return contexts.NewWorkspace(c) })
	RegisterCompactor(r, "summarize", "asks the model for notes, which then replace the conversation", summarizeConfig.manager)
	RegisterContext(r, "prefix_summary", "replaces the older part of the conversation by a summary and keeps the recent part word for word", func(c prefixSummaryConfig) (contexts.Manager, error) {
		return c.Step.apply(contexts.NewPrefixSummary(c.PrefixSummaryConfig))
	})
	RegisterContext(r, "context_tools", "gives the model tools to drop and summarise messages", func(c contextToolsConfig) (contexts.Manager, error) {
		return contexts.NewContextTools(c.operations()...)
	})
	job.Register(&r.Managers, job.Kind{Name: "python", Doc: "a context manager that you have written in Python", PathIsFile: true},
		func(d job.Deps, c pythonContextConfig) (contexts.Manager, error) { return c.manager(r, d) })
}

// pythonContextConfig is the configuration of a manager in Python.
type pythonContextConfig struct {
	method.ManagerConfig `yaml:",inline"`
	// Trigger says when `compact` is called. Default: the `trigger` of the class or file, or else before each turn.
	Trigger config.Section `yaml:"trigger"`
	// NoStep lets a call that asks the policy use none of `agent.max_steps`. Default false: it uses one.
	NoStep bool `yaml:"no_step"`
}

func (c pythonContextConfig) manager(r *job.Registry, d job.Deps) (contexts.Manager, error) {
	methods := job.MethodsOf(d)
	if methods == nil {
		return nil, errors.New("a manager in Python needs the workers of a job")
	}
	keys := triggeredConfig[method.ManagerConfig]{c.ManagerConfig, c.Trigger}
	return stepConfig{c.NoStep}.apply(keys.manager(r, d, func(own method.ManagerConfig, t contexts.Trigger) (contexts.Manager, error) {
		own.Build = func(section string) (contexts.Manager, error) { return managerOfFile(r, d, own.Path, section) }
		m, err := methods.NewManager(d.Context, own, t)
		if section := method.BuiltInOf(m); section != "" {
			return own.Build(section)
		}
		return m, err
	}))
}

// managerOfFile builds the built-in manager that a Python file has made, from the JSON of its section.
func managerOfFile(r *job.Registry, d job.Deps, path, section string) (contexts.Manager, error) {
	doc, err := config.Parse(path, []byte("{}"))
	if err != nil {
		return nil, err
	}
	var file struct {
		Context config.Section `yaml:"context"`
	}
	// The keys of an assignment have no line, which here would be a wrong one.
	if err := errors.Join(doc.Set("context="+section), doc.Decode(&file)); err != nil {
		return nil, err
	}
	m, err := r.Managers.Build(d, file.Context)
	if err != nil {
		return nil, fmt.Errorf("the manager of %s: %v", path, err) // a wrapped problem would lose the file's name
	}
	return m, nil
}

// triggeredConfig has the keys of a context manager, and its trigger.
type triggeredConfig[C any] struct {
	Own C `yaml:",inline"`
	// Trigger says when the context is compacted. Default: prompt_tokens, when a prompt
	// is longer than 8,192 tokens, or than half of the context length.
	Trigger config.Section `yaml:"trigger"`
}

// Validate checks the keys of the manager. The trigger checks its own.
func (c triggeredConfig[C]) Validate() error { return validate(c.Own) }

// manager builds the trigger, and then the manager.
func (c triggeredConfig[C]) manager(r *job.Registry, d job.Deps, build func(C, contexts.Trigger) (contexts.Manager, error)) (contexts.Manager, error) {
	if !c.Trigger.Given() {
		return build(c.Own, nil)
	}
	t, err := r.Triggers.Build(d, c.Trigger)
	if err != nil {
		return nil, err
	}
	return build(c.Own, t)
}

// stepConfig has the key of each manager whose compactions cost a step.
type stepConfig struct {
	// NoStep lets a compaction use none of `agent.max_steps`. Default false: each uses one.
	NoStep bool `yaml:"no_step"`
}

// apply takes the results of a manager's constructor.
func (c stepConfig) apply(m contexts.Manager, err error) (contexts.Manager, error) {
	if err != nil || !c.NoStep {
		return m, err
	}
	return contexts.WithoutStep(m), nil
}

// compactorConfig has all keys of a kind of [RegisterCompactor].
type compactorConfig[C any] struct {
	Triggered triggeredConfig[C] `yaml:",inline"`
	Step      stepConfig         `yaml:",inline"`
}

func (c compactorConfig[C]) Validate() error { return c.Triggered.Validate() }

// prefixSummaryConfig is the configuration of prefix_summary.
type prefixSummaryConfig struct {
	contexts.PrefixSummaryConfig `yaml:",inline"`
	Step                         stepConfig `yaml:",inline"`
}

// segmentsConfig is the configuration of segments.
type segmentsConfig struct {
	contexts.Segments `yaml:",inline"`
	// Stop ends a segment on the token that completes one of these texts. They also count in the
	// reasoning. Default: none.
	Stop []string `yaml:"stop"`
	// NoStep lets `agent.max_steps` and `agent.max_tokens` count whole replies, and not segments. They count whole
	// replies anyway if the job has `stop`, tools, a named parser or other managers. Default false.
	NoStep bool `yaml:"no_step"`
}

func (c segmentsConfig) Validate() error { return c.EndingAt(c.Stop...).Validate() }

func (c segmentsConfig) manager() (contexts.Manager, error) {
	return stepConfig{c.NoStep}.apply(c.EndingAt(c.Stop...), nil)
}

// keepRecentConfig is the configuration of keep_recent. It tells a written 0 from an absent key.
type keepRecentConfig struct {
	// Keep is the number of messages that stay after the first messages of the task. Unread results stay too, if they
	// fit. With 0, only the task and the user's open request stay. Default 4.
	Keep *int `yaml:"keep" default:"4"`
}

func (c keepRecentConfig) Validate() error {
	return contexts.KeepRecent{Keep: *defaults.Fill(c).Keep}.Validate()
}

func (c keepRecentConfig) manager(t contexts.Trigger) (contexts.Manager, error) {
	m, err := contexts.NewKeepRecent(0, t)
	m.Keep = *defaults.Fill(c).Keep
	return m, err
}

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
