package contexts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/env"
	"focus/internal/config/defaults"
	"focus/policy"
	"focus/rollout"
)

// SummarizeConfig configures a [Summarize]. The zero value works.
type SummarizeConfig struct {
	// Trigger decides when to fold. Default: [PromptTokens] with MaxPromptTokens.
	Trigger Trigger `yaml:"-"`
	// MaxInteractions is how many replies the model may use to work on its notes. After
	// them it gets one last reply to write the notes. Default (0) 8.
	MaxInteractions int `yaml:"max_interactions" default:"8"`
	// MaxPromptTokens is the prompt length, in tokens, above which the context is
	// folded. It is not used if a trigger is set. Default: the lesser of 8,192 and half of the context length.
	MaxPromptTokens int `yaml:"max_prompt_tokens"`
	// MaxReplyTokens is the maximum number of tokens of each reply during a fold.
	// Default: the lesser of 2,048 and a quarter of the context length, or an eighth with `in_place` or `guided`.
	// The default does not count the reasoning, unless `agent.max_rollout_tokens` is set.
	MaxReplyTokens int `yaml:"max_reply_tokens"`
	// InPlace asks for the notes at the end of the conversation itself, if there is room. Default false: a new prompt
	// quotes the conversation.
	InPlace bool `yaml:"in_place"`
	// Guided folds in a way that a pretrained model follows without training. It asks in place, gives the notes their
	// first words, keeps the last turn, and shows the notes as the result of a tool. Default false.
	Guided bool `yaml:"guided"`
	// KeepTurns is how many of the last replies stay after the notes, with their observations, as far as they fit.
	// Default 0. With `guided`, it is at least 1.
	KeepTurns int `yaml:"keep_turns"`
	// ReplaceRequest lets the notes also replace the user's latest messages, unless they are in the turns that stay. Set
	// it if these messages are documents or the output of a program. Default false: they stay word for word.
	ReplaceRequest bool `yaml:"replace_request"`
	// MaxFolds is the most summaries of one rollout. After them, the conversation grows until the context is full,
	// and a spent `state_counter` is not reset.
	// Default 0: no limit.
	MaxFolds int `yaml:"max_folds"`
	// SummaryTargetTokens is the length of the notes that the model is asked for, in
	// tokens. Default 0: it is not asked for a length.
	SummaryTargetTokens int `yaml:"summary_target_tokens"`
	// RequireCompleteReply refuses notes that were cut at MaxReplyTokens. Default false.
	RequireCompleteReply bool `yaml:"require_complete_reply"`
	// StructuredSummary asks for the notes as one JSON object with the keys facts, done,
	// open and next. Malformed notes get a penalty, and the model may repair them once.
	// Default false.
	StructuredSummary bool `yaml:"structured_summary"`
	// Sampling sets how the replies of a fold are sampled. Default: as all other
	// replies.
	Sampling *rollout.SamplingParams `yaml:"sampling"`
	// Instruction is the system message of a fold, or its request with `in_place` or `guided`. It may contain {workspace}, {budget}
	// and {limit}, which focus replaces. Default: the built-in text.
	Instruction string `yaml:"instruction"`
	// FoldWorkspace gives every fold an empty workspace, which is closed after it.
	// Nothing in it stays, so all that matters must be in the notes. Default: the fold
	// uses the rollout's workspace.
	FoldWorkspace env.Workspaces `yaml:"-"`
	// TranscriptTemplate is the user message of a fold. It must contain {transcript},
	// which focus replaces by the conversation. Default "{transcript}".
	TranscriptTemplate string `yaml:"transcript_template" default:"{transcript}"`
	// MemoryRole is the role of the message that holds the notes in the new
	// conversation: user or assistant. Default user.
	MemoryRole rollout.Role `yaml:"memory_role" default:"user"`
	// RenderCounters names counters of the environment that are shown beside the notes,
	// such as the tool calls that are left. Default: none.
	RenderCounters []string `yaml:"render_counters"`
	// StateRenderer returns a text about the environment's state, which is shown instead
	// of RenderCounters; nil keeps RenderCounters.
	StateRenderer func(state any) string `yaml:"-"`
	// ResumeInstruction is the user message after the notes, if MemoryRole is assistant.
	// Default "Go on with the task from these notes."
	ResumeInstruction string `yaml:"resume_instruction"`
	// IncludeFoldedGuidance puts an explanation before the notes, which tells the model
	// what they are. Default true.
	IncludeFoldedGuidance *bool `yaml:"include_folded_guidance" default:"true"`
	// PenaltyCap limits the sum of the penalties that one rollout gets for unusable
	// notes. Default: no limit.
	PenaltyCap *float64 `yaml:"penalty_cap"`
}

// Validate returns an error that names every invalid option.
func (c SummarizeConfig) Validate() error {
	errs := []error{
		notNegative("max_interactions", c.MaxInteractions), notNegative("max_prompt_tokens", c.MaxPromptTokens),
		notNegative("max_reply_tokens", c.MaxReplyTokens), notNegative("summary_target_tokens", c.SummaryTargetTokens),
		notNegative("keep_turns", c.KeepTurns), notNegative("max_folds", c.MaxFolds), checkSampling(c.Sampling), c.checkGuided(),
	}
	if c.InPlace && c.FoldWorkspace != nil {
		errs = append(errs, errors.New("fold_workspace: a fold in place has only the tools of the conversation. Remove the key, and add the context manager `workspace`"))
	}
	if c.TranscriptTemplate != "" && !strings.Contains(c.TranscriptTemplate, "{transcript}") {
		errs = append(errs, errors.New("transcript_template: must contain {transcript}, or the model cannot see the conversation"))
	}
	switch c.MemoryRole {
	case "", rollout.RoleUser, rollout.RoleAssistant:
	default:
		errs = append(errs, fmt.Errorf("memory_role: %q, must be user or assistant", c.MemoryRole))
	}
	if c.PenaltyCap != nil && !(*c.PenaltyCap >= 0) {
		errs = append(errs, fmt.Errorf("penalty_cap: %v, must be at least 0", *c.PenaltyCap))
	}
	return errors.Join(errs...)
}

func notNegative[T ~int | ~int64](key string, n T) error {
	if n < 0 {
		return fmt.Errorf("%s: %v is negative", key, n)
	}
	return nil
}

// checkSampling reports invalid sampling parameters. It ignores MaxTokens, because the
// agent sets it.
func checkSampling(sp *rollout.SamplingParams) error {
	if sp == nil {
		return nil
	}
	capped := *sp
	capped.MaxTokens = 1
	if err := policy.CheckSampling(capped); err != nil {
		return fmt.Errorf("sampling: %w", err)
	}
	return nil
}

func (c SummarizeConfig) withDefaults() SummarizeConfig {
	c = defaults.Fill(c)
	c.MaxPromptTokens = cmp.Or(c.MaxPromptTokens, defaultPromptTokens)
	c.MaxReplyTokens = cmp.Or(c.MaxReplyTokens, defaultNotesTokens)
	c.Instruction = cmp.Or(c.Instruction, DefaultInstruction)
	c.ResumeInstruction = cmp.Or(c.ResumeInstruction, resumeInstruction)
	if c.Guided {
		c.InPlace = true
		c.KeepTurns = max(1, c.KeepTurns)
	}
	if c.Trigger == nil {
		c.Trigger = PromptTokens{Max: c.MaxPromptTokens}
	}
	return c
}

// Summarize lets the policy write notes about the conversation, and then continues from
// the notes. The same agent writes them in a short rollout of their own. If the workspace
// is an [env.Store], the model has tools to store texts there.
type Summarize struct {
	Base
	cfg SummarizeConfig
	// written has the options without defaults, because some of those follow the context length.
	written   SummarizeConfig
	withStore *env.ToolEnv[foldState]
}

// NewSummarize checks the options and fills in the defaults.
func NewSummarize(c SummarizeConfig) (*Summarize, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("context summarize: %w", err)
	}
	trigger := c.Trigger
	if trigger == nil {
		trigger = PromptTokens{Max: c.MaxPromptTokens}
	}
	return &Summarize{Trigger: trigger, cfg: c.withDefaults(), written: c, withStore: storeTools()}, nil
}

// Config is the options with the defaults of a long context filled in.
func (m *Summarize) Config() SummarizeConfig { return m.constructed().cfg }

// Abilities has the limits of the notes, and says that a context that is almost full is folded too.
func (m *Summarize) Abilities() Abilities {
	if m == nil {
		return abilitiesOfNil(m)
	}
	m = m.constructed()
	can := m.foldingAbilities()
	can.Rehearse = m.rehearse
	can.MaxNotesTokens = m.maxNotesTokens
	can.PenaltyCap = m.cfg.PenaltyCap
	can.RecordsNewTurns = true // the seeds of the notes come from the length of the log
	can.OnlyAppends = is[Summarize]
	can.Options = m.cfg
	return can
}

// ShouldCompact reports whether the trigger fires. A literal without one has [PromptTokens].
func (m *Summarize) ShouldCompact(rs rollout.State, p policy.Prompt, a Agent) bool {
	if m.withStore == nil && m.Trigger == nil {
		return Base{Trigger: PromptTokens{}}.ShouldCompact(rs, p, a)
	}
	return m.Base.ShouldCompact(rs, p, a)
}

// Compact runs the fold and puts its notes in place of the messages between the seed and the kept
// turns. The open request stays. It returns an [IncompleteError] when the model wrote no usable notes.
func (m *Summarize) Compact(ctx context.Context, c Compaction) (_ Result, err error) {
	m = m.constructed() // a user's manager can embed a literal
	if c.onlySeed() || m.cfg.MaxFolds > 0 && countOwnRewrites(&c.Rollout) >= m.cfg.MaxFolds {
		return Result{}, ErrDeclined
	}
	firstKept, ok := m.selectKept(&c)
	if !ok {
		return Result{}, ErrDeclined
	}
	ws, err := m.workspace(ctx, c)
	if err != nil {
		return Result{}, err
	}
	if m.cfg.FoldWorkspace != nil && ws != nil {
		defer func() { err = errors.Join(err, ws.Close()) }()
	}
	f := &fold{m: m, firstKept: firstKept,
		c: &c, env: foldEnv{ToolEnv: foldTools()}, workspace: ws,
		sampling: m.cfg.Sampling, maxTokens: m.maxNotesTokens(c.Agent), steps: m.cfg.MaxInteractions,
		stretch: stretchOfNotes(m.written.MaxReplyTokens)}
	notes, err := f.run(ctx)
	if err != nil {
		return Result{}, err
	}
	state, err := m.relieve(c.State)
	if err != nil {
		return Result{}, fmt.Errorf("reset the trigger of task %s: %w", c.Rollout.Task.ID, err)
	}
	notes = m.annotated(notes, f.stored, state)
	memory := m.memory(notes)
	firstKept = f.firstKept
	// The request had gaps, so the model may never have seen the newest results.
	if unread := c.unreadFrom(); f.shortened && unread < firstKept && c.MaxPrompt > 0 && c.leavesRoom(c.withRequest(memory, unread), unread, 0) {
		firstKept = unread
	}
	if !m.cfg.ReplaceRequest {
		memory = c.withRequest(memory, firstKept)
	}
	if m.cfg.Guided {
		memory = m.guidedMemory(&c, notes, memory, firstKept)
	}
	res := Result{
		Messages: slices.Concat(c.Seed, memory, c.Messages[firstKept:]), State: c.State, Turns: f.turns,
		Replaced: rollout.Span{Start: c.SeedLen(), End: firstKept}, Effect: effectSummarised,
	}
	if m.cfg.FoldWorkspace == nil && savedTexts(&c.Rollout) != nil {
		res.Data = map[string]any{SavedTextsKey: ws}
	}
	return res, nil
}

// selectKept returns where the kept turns begin. It returns false if the fold can wait until there is an older turn.
func (m *Summarize) selectKept(c *Compaction) (int, bool) {
	replies := c.replies()
	for keep := min(m.cfg.KeepTurns, len(replies)); keep > 0; keep-- {
		from := replies[len(replies)-keep]
		if keep == len(replies) {
			// The notes would replace no turn.
			if c.Reason == ReasonThreshold && !m.mustRelieve(c) {
				return 0, false
			}
			continue
		}
		if c.leavesRoom(c.requestBefore(from), from, m.maxNotesTokens(c.Agent)) {
			return from, true
		}
	}
	return len(c.Messages), true
}

// workspace returns the workspace that a fold may write to; nil when there is none.
func (m *Summarize) workspace(ctx context.Context, c Compaction) (rollout.Workspace, error) {
	if m.cfg.FoldWorkspace == nil {
		if saved := savedTexts(&c.Rollout); saved != nil {
			return saved.Fork()
		}
		return c.Workspace, nil
	}
	ws, err := m.cfg.FoldWorkspace.Open(ctx, c.Rollout.Task)
	if err != nil {
		return nil, fmt.Errorf("open the fold workspace of task %s: %w", c.Rollout.Task.ID, err)
	}
	return ws, nil
}

// annotated returns the notes with the names of the stored texts and the environment's state.
func (m *Summarize) annotated(notes string, stored []string, state any) string {
	parts := []string{notes}
	if len(stored) > 0 {
		parts = append(parts, "Stored in the workspace: "+strings.Join(stored, ", "))
	}
	about := renderCounters(m.cfg.RenderCounters, state)
	if m.cfg.StateRenderer != nil {
		about = m.cfg.StateRenderer(state)
	}
	if about != "" {
		parts = append(parts, about)
	}
	return strings.Join(parts, "\n\n")
}

// memory returns the messages that take the place of what was folded.
func (m *Summarize) memory(text string) []rollout.Message {
	if *m.cfg.IncludeFoldedGuidance {
		text = foldedGuidance + "\n\n" + text
	}
	messages := []rollout.Message{{Role: m.cfg.MemoryRole, Content: text, Summary: true}}
	if m.cfg.MemoryRole == rollout.RoleAssistant {
		messages = append(messages, rollout.Message{Role: rollout.RoleUser, Content: m.cfg.ResumeInstruction, Summary: true})
	}
	return messages
}
