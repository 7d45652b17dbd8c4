package summary

import (
	"slices"
	"strings"

	"focus/rollout"
)

// Reason says why a reply cannot be used as notes.
type Reason string

const (
	NoTurn        Reason = "the fold made no turn"
	Early         Reason = "the fold ended early"
	Cut           Reason = "the notes were cut off at the cap"
	Aborted       Reason = "the server stopped before the notes were complete"
	Empty         Reason = "the notes are empty"
	OpenReasoning Reason = "the reply is reasoning that never closes"
	ToolCall      Reason = "the last reply calls a tool"
	Unreadable    Reason = "the last reply cannot be read"
	Malformed     Reason = "the notes are malformed"
)

// Verdict is the text that a fold ended with, or the reason why it cannot be used.
type Verdict struct {
	Text   string
	Reason Reason
	// Detail says more about some reasons.
	Detail string
}

// Why returns the reason as text; empty when the reply can be used.
func (v Verdict) Why() string {
	if v.Detail == "" {
		return string(v.Reason)
	}
	return string(v.Reason) + ": " + v.Detail
}

// CheckReply checks the last reply of a fold. The reply must have ended in one of the
// accepted ways, contain text, and call no tool.
func CheckReply(end rollout.State, accepted ...rollout.Finish) Verdict {
	last := end.Last()
	switch {
	case last == nil && end.Failure != nil:
		return Verdict{Reason: NoTurn, Detail: end.Failure.Detail}
	case last == nil:
		return Verdict{Reason: NoTurn}
	case end.Reason() != rollout.StopAnswered:
		return Verdict{Reason: Early, Detail: end.Reason().Sentence()}
	case slices.Contains(accepted, last.Finish):
	case last.Finish == rollout.FinishLength:
		return Verdict{Reason: Cut}
	default:
		return Verdict{Reason: Aborted}
	}
	if reply := end.Messages.At(end.Messages.Len() - 1); reply.Reasoning != "" && reply.Content == "" {
		return Verdict{Reason: OpenReasoning}
	}
	var text string
	switch a := last.Transition.Action.(type) {
	case rollout.Text:
		text = a.Content
	case rollout.Calls:
		if len(a.Calls) > 0 {
			return Verdict{Reason: ToolCall}
		}
		text = a.Content
	default:
		out := Verdict{Reason: Unreadable}
		if n := len(last.Attempts); n > 0 {
			out.Detail = last.Attempts[n-1].Reason
		}
		return out
	}
	if text = strings.TrimSpace(text); text == "" {
		return Verdict{Reason: Empty}
	}
	return Verdict{Text: text}
}
