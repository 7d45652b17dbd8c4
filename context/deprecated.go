package contexts

import (
	"math"
	"time"

	"focus/context/internal/summary"
	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Leave the option at zero to get its default.
const (
	DefaultKeep              = 4
	DefaultKeepRecentTokens  = 20000
	DefaultReserveTokens     = 16384
	DefaultMaxInteractions   = 8
	DefaultMaxReplyTokens    = 2048
	DefaultPromptTokens      = 8192
	DefaultResumeInstruction = resumeInstruction
	DefaultMaxRetries        = defaultMaxRetries
	DefaultBaseDelay         = defaultBaseDelay
	DefaultMaxDelay          = defaultMaxDelay
)

// Deprecated: Read the cause, the penalty and the issue from the turn.
const (
	CauseMixedCalls   = causeMixedCalls
	CauseContextError = causeContextError
	MalformedPenalty  = malformedPenalty
)

// Deprecated: Show [IncompleteError.Reasons], and do not compare their words.
const (
	ReasonNoTurn        = string(summary.NoTurn)
	ReasonEarly         = string(summary.Early)
	ReasonCut           = string(summary.Cut)
	ReasonAborted       = string(summary.Aborted)
	ReasonEmpty         = string(summary.Empty)
	ReasonOpenReasoning = string(summary.OpenReasoning)
	ReasonToolCall      = string(summary.ToolCall)
	ReasonUnreadable    = string(summary.Unreadable)
	ReasonTooLong       = string("the notes are too long")
	ReasonMalformed     = string(summary.Malformed)
)

// Deprecated: Read the issue from the turn of the summary.
type PrefixFailure string

// Deprecated: Read the issue from the turn of the summary.
const (
	FailureNoTurn   PrefixFailure = "no_turn"
	FailureModel    PrefixFailure = "model_error"
	FailureLength   PrefixFailure = "token_limit"
	FailureToolCall PrefixFailure = "tool_call"
	FailureNoText   PrefixFailure = "no_text"
)

// Deprecated: Use [PrefixSummaryConfig.Instructions] to change the request for a summary.
const (
	MissingResult             = summary.MissingResult
	SummarizationPrompt       = summary.Form
	SummarizationSystemPrompt = summary.System
	SummaryPrefix             = summary.Prefix
	SummarySuffix             = summary.Suffix
	ToolResultMaxChars        = summary.ToolResultMaxChars
)

// Deprecated: Use [DropMessages].
func Drop() Operation { return DropMessages() }

// Deprecated: Use [SummariseMessages].
func Summarise() Operation { return SummariseMessages() }

// Deprecated: Set [SummarizeConfig.RenderCounters].
func RenderCounters(names ...string) func(state any) string {
	return func(state any) string { return renderCounters(names, state) }
}

// Deprecated: Set [SummarizeConfig.StructuredSummary].
type StructuredNotes = summary.Notes

// Deprecated: Set [SummarizeConfig.StructuredSummary].
func ParseStructuredNotes(text string) (StructuredNotes, error) { return summary.ParseNotes(text) }

// Deprecated: Use the length of the prompt, which is exact.
func EstimateContext(rs rollout.State) int { return summary.EstimateContext(rs) }

// Deprecated: Use the length of the prompt, which is exact.
func EstimateTokens(m rollout.Message) int { return summary.EstimateTokens(m) }

// Deprecated: Use [PrefixCompaction].
type View = summary.View

// Deprecated: Use [PrefixCompaction.FirstKept].
func SelectCut(v View, keepRecent int) (int, bool) { return summary.SelectCut(v, keepRecent) }

// Deprecated: Use [PrefixCompaction.Messages].
func Summarized(v View, cut int) []rollout.Message { return summary.Summarized(v, cut) }

// Deprecated: [PrefixSummary] writes the request itself.
func SerializeConversation(messages []rollout.Message) string {
	return summary.Join(summary.Record(messages))
}

// Deprecated: [PrefixSummary] writes the request itself.
func SummaryPrompt(messages []rollout.Message, instructions string) string {
	return summary.Prompt(SerializeConversation(messages), instructions)
}

// Deprecated: [PrefixSummary] waits by itself, for between half of this time and all of it.
func (r RetryConfig) Delay(attempt int) time.Duration {
	return time.Duration(min(math.Ldexp(float64(r.BaseDelay), max(0, attempt-1)), float64(r.MaxDelay)))
}
