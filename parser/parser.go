package parser

import (
	"slices"

	"focus/rollout"
)

// Reply is a finished reply of the model.
type Reply struct {
	// Tokens are the sampled ids. Text is their text, including added tokens and the stop
	// token. Ends[i] is the byte offset in Text where id i ends.
	Tokens []rollout.TokenID
	Text   string
	Ends   []int
	Finish rollout.Finish
	// Matched is the stop id that ended the reply; -1 if none did. Its text is at the end
	// of Text and is not content.
	Matched rollout.TokenID
	Tools   []rollout.ToolSchema
	// Thinking is true if the prompt ended inside the reasoning; see [Thinks].
	Thinking bool
	// Prompt is the end of the prompt, at least its last [PromptTail] ids. A response template finds there which part
	// of the reply the prompt has opened. If it is empty, a prompt of one question stands for it.
	Prompt string
	// Before is the text of the earlier segments of the same reply. For a reply in chunks
	// only the last segment has it.
	Before string
	// KeepBlanks asks for the content as a server would send it: with its blanks, also if
	// it is not indented.
	KeepBlanks bool
	// settings come from [Accept], [WithReasoning] and [Auto].
	settings settings
}

// Parsed is the result of parsing a reply.
type Parsed struct {
	// Message is the assistant message; its Sampled is Reply.Tokens.
	Message rollout.Message
	// Action is never nil. It is [rollout.Invalid] if a call failed.
	Action   rollout.Action
	Status   rollout.ParseStatus
	Attempts []rollout.Attempt
}

// Parser turns replies into actions. It holds no state, is safe for concurrent use and
// returns a result for every input.
type Parser interface {
	// Abilities says what the parser reads.
	Abilities() Abilities
	Parse(Reply) Parsed
}

// Abilities say what a parser reads. A parser that wraps another one passes the value on,
// and also passes on the [Reply] that it gets.
type Abilities struct {
	// Kinds are the kinds of action that the parser can return, except invalid.
	Kinds []rollout.ActionKind
	// Reasoning has the markers around reasoning.
	Reasoning Reasoning
	// marked is true if [WithReasoning] or a response template set the markers.
	marked bool
	// dialect is the format of this package that the parser reads; nil if there is none.
	dialect *dialect
	// auto is set for [Auto].
	auto *auto
}

// calls returns the dialect of the tool calls; nil if the parser reads none.
func (a Abilities) calls() *dialect {
	if !slices.Contains(a.Kinds, rollout.ActionToolCalls) {
		return nil
	}
	return a.dialect
}
