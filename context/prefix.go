package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/context/internal/summary"
	"focus/policy"
	"focus/rollout"
)

// SummaryPrefix begins the message in which a [PrefixSummary] shows its summary by default.
const SummaryPrefix = summary.Prefix

// PrefixSummaryConfig configures a [PrefixSummary]. The zero value works with a policy
// that knows its window.
type PrefixSummaryConfig struct {
	// ReserveTokens is how many tokens of the context length stay free. A longer prompt is
	// compacted, and the summary may use 0.8 of this number. Default: the lesser of 16,384 and a
	// quarter of the context length.
	ReserveTokens int `yaml:"reserve_tokens"`
	// KeepRecentTokens is how much of the end of the conversation stays word for word,
	// in tokens. Default: the lesser of 20,000 and 5/12 of what `reserve_tokens` and `background_tokens` leave.
	KeepRecentTokens int `yaml:"keep_recent_tokens"`
	// BackgroundTokens asks for the summary this many tokens before the conversation is compacted, so that the rollout
	// goes on meanwhile. The messages that come in between also stay. Default 0: the rollout waits for the whole summary.
	BackgroundTokens int `yaml:"background_tokens"`
	// InPlace asks for the summary at the end of the conversation itself, if there is room. Without `max_reply_tokens`,
	// it may use half of `reserve_tokens`. Default false: a new prompt quotes the older messages.
	InPlace bool `yaml:"in_place"`
	// KeepResultEnd quotes the first and the last 1,000 characters of a long tool result, in the prompt for the
	// summary. Default false: its first 2,000 are quoted.
	KeepResultEnd bool `yaml:"keep_result_end"`
	// Window is the maximum number of tokens of prompt and reply together. Default 0:
	// the model's context length.
	Window int `yaml:"window"`
	// MaxReplyTokens is the maximum number of tokens of the summary. Default 0: only
	// `reserve_tokens` limits it.
	MaxReplyTokens int `yaml:"max_reply_tokens"`
	// Instructions is a text that tells the model what the summary should pay attention to. Default: none.
	Instructions string `yaml:"instructions"`
	// Instruction is the system message of the request for a summary. It needs `transcript_template`. Default: the built-in text.
	Instruction string `yaml:"instruction"`
	// TranscriptTemplate is the user message of the request for a summary. It must contain {transcript}, which focus replaces by the
	// task or the earlier summary, and the older messages. `instructions` follow after an empty line. Default: the built-in form.
	TranscriptTemplate string `yaml:"transcript_template"`
	// CutTemplate stands in the transcript for the missing part of a long tool result. focus replaces {characters} by
	// their number. Default: the built-in text.
	CutTemplate string `yaml:"cut_template"`
	// SummaryTemplate is the message that shows the summary in the new conversation. It must contain {summary}.
	// Default: the built-in text.
	SummaryTemplate string `yaml:"summary_template"`
	// Sampling sets how the summary is sampled. Default: as all other replies.
	Sampling *rollout.SamplingParams `yaml:"sampling"`
	// Retry sends a request for a summary again after a temporary failure, on top of the retries
	// of the policy. Default: off. Any of its keys turns it on.
	Retry RetryConfig `yaml:"retry" resume:"free"`
	// BeforeCompact are functions that are called before each summary. All of them are
	// called, and the first decision that is not zero is used.
	BeforeCompact []BeforeCompact `yaml:"-"`
	// OnPhase is called before every phase. If it returns an error, the compaction ends.
	OnPhase func(context.Context, rollout.State, PrefixCheckpoint) error `yaml:"-"`
}

// BeforeCompact is a hook that can decline a compaction or provide the summary. With a
// zero decision it does neither.
type BeforeCompact func(context.Context, PrefixCompaction) (PrefixDecision, error)

// PrefixCompaction is the argument of a [BeforeCompact].
type PrefixCompaction struct {
	Reason Reason
	// Messages are summarised. Kept stay word for word.
	Messages, Kept []rollout.Message
	// FirstKept is the position in the live conversation where Kept begins.
	FirstKept    int
	Instructions string
}

// PrefixDecision is the answer of a hook. Decline leaves the conversation as it is. A
// Summary is used instead of one by the model.
type PrefixDecision struct {
	Decline bool
	Summary *string
}

// Validate returns an error that names every invalid option.
func (c PrefixSummaryConfig) Validate() error {
	errs := []error{
		notNegative("reserve_tokens", c.ReserveTokens), notNegative("keep_recent_tokens", c.KeepRecentTokens),
		notNegative("window", c.Window), notNegative("max_reply_tokens", c.MaxReplyTokens),
		notNegative("retry.base_delay", c.Retry.BaseDelay), notNegative("retry.max_delay", c.Retry.MaxDelay),
		checkSampling(c.Sampling), c.checkTexts(),
	}
	errs = append(errs, c.checkBackground(c.Window))
	if reserve := c.ReserveTokens; c.Window > 0 && reserve >= c.Window {
		errs = append(errs, fmt.Errorf("reserve_tokens: %d, must be less than the window of %d tokens", reserve, c.Window))
	}
	return errors.Join(errs...)
}

// PrefixSummary replaces the older part of the conversation by a summary and keeps the
// recent part word for word. The seed and the open request stay. The next summary includes this one.
type PrefixSummary struct {
	Base
	cfg PrefixSummaryConfig
}

// NewPrefixSummary checks the options and fills in the defaults.
func NewPrefixSummary(c PrefixSummaryConfig) (*PrefixSummary, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("context prefix_summary: %w", err)
	}
	return &PrefixSummary{cfg: c}, nil
}

// Config is the options with their defaults filled in. Without Window, they are those of a long context.
func (m *PrefixSummary) Config() PrefixSummaryConfig { return m.cfg.fitted(m.cfg.Window) }

// Abilities has the limits that follow from the window, which is the trigger. With BackgroundTokens, it plans ahead.
func (m *PrefixSummary) Abilities() Abilities {
	if m == nil {
		return abilitiesOfNil(m)
	}
	can := m.Base.Abilities()
	can.CheckPolicy = bothChecks(can.CheckPolicy, m.checkPolicy)
	can.Initialize = m.initialize
	can.Compacts = true
	can.WhenFull, can.WhenTight = true, true
	can.TokenLimit = func(a Agent) int { return m.tokenLimits(a).target }
	can.MaxNotesTokens = m.maxNotesTokens
	if m.cfg.BackgroundTokens > 0 {
		can.ShouldPlan, can.Plan = m.shouldPlan, m.plan
		can.Planner = m
	}
	can.OnlyAppends = is[PrefixSummary]
	can.Options = m.Config()
	return can
}

// checkPolicy returns an error if the policy's window is unknown, or not larger than
// ReserveTokens.
func (m *PrefixSummary) checkPolicy(p policy.Policy) error {
	switch window := m.window(p); {
	case window <= 0:
		return fmt.Errorf("context prefix_summary: the policy %T does not know its window; set window", p)
	case window <= m.cfg.ReserveTokens:
		return fmt.Errorf("context prefix_summary: reserve_tokens: %d, must be less than the policy's window of %d tokens", m.cfg.ReserveTokens, window)
	}
	if err := m.cfg.checkBackground(m.window(p)); err != nil {
		return fmt.Errorf("context prefix_summary: %w", err)
	}
	return nil
}

func (m *PrefixSummary) window(p policy.Policy) int {
	if m.cfg.Window > 0 {
		return m.cfg.Window
	}
	return p.Abilities().Window
}

// initialize checks the window of the agent's policy.
func (m *PrefixSummary) initialize(ctx context.Context, rs rollout.State, a Agent) (rollout.State, error) {
	if err := m.checkPolicy(a.Policy()); err != nil {
		return rs, err
	}
	return m.Base.initialize(ctx, rs, a)
}

// ShouldCompact reports whether the prompt leaves fewer than ReserveTokens free and there
// is something to summarise. The length of a prompt without ids is estimated.
func (m *PrefixSummary) ShouldCompact(rs rollout.State, p policy.Prompt, a Agent) bool {
	if noteProbe(a) || !firesOnTokens(&rs, promptLength(&rs, p), m.tokenLimits(a).trigger, a) {
		return false
	}
	_, ok := summary.SelectCut(summary.ViewOf(rs.Seed, rs.Messages.AppendTo(nil), rs.ContextVersion), m.configFor(a).KeepRecentTokens, messageTokens(a))
	return ok
}

// promptLength returns the tokens of the next prompt of rs.
func promptLength(rs *rollout.State, p policy.Prompt) int {
	if tokens := p.Tokens.Len(); tokens > 0 {
		return tokens
	}
	return summary.EstimateContext(*rs)
}

// Compact replaces the older part of the conversation by a summary. It returns
// [ErrDeclined] when there is nothing to summarise or a hook declines.
func (m *PrefixSummary) Compact(ctx context.Context, c Compaction) (Result, error) {
	// The planned notes were written from the rollout's own messages. If a wrapper has edited them, or calls a second
	// time to retry, the policy is asked anew.
	if c.Planned != nil && c.isUnedited() && c.Asked.takePlan() {
		return c.Planned(ctx)
	}
	return m.Resume(ctx, c, PrefixCheckpoint{Phase: PhaseSelect, Reason: c.Reason})
}

// withSummary returns the conversation with a summary in place of its older part.
func (m *PrefixSummary) withSummary(c Compaction, firstKept int, text string, turns []*rollout.Turn) Result {
	marker := rollout.User(m.wrapped(text))
	marker.Summary = true
	return Result{
		Messages: slices.Concat(c.Seed, c.withRequest([]rollout.Message{marker}, firstKept), c.Messages[firstKept:]),
		State:    c.State, Turns: turns, Effect: effectSummarised,
		Replaced: rollout.Span{Start: c.SeedLen(), End: firstKept},
	}
}
