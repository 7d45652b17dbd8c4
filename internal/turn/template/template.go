// Package template has what a policy tells a parser about its chat template. Users know these names from
// package policy.
package template

import (
	"encoding/json"

	"focus/rollout"
)

// Template gives a parser what it needs to know about a chat template.
type Template interface {
	// Sample returns how the template writes the last message of a conversation,
	// which is a reply.
	Sample(messages []rollout.Message, tools []rollout.ToolSchema) (Written, error)
	// Knows reports whether marker is an added token of the model or occurs in
	// its chat template.
	Knows(marker string) bool
	// DescribesCalls reports whether focus adds an instruction that tells the model
	// to write calls in Hermes format, because the template has no format of its
	// own.
	DescribesCalls() bool
	// Reasoning returns the markers before and after the model's reasoning; empty if
	// the template has none. It returns an error if the prompt opens the reasoning
	// but the closing marker is unknown.
	Reasoning() (open, closing string, err error)
}

// Declares is a [Template] of a model that can describe its replies.
type Declares interface {
	// ResponseTemplate returns the JSON of the response template; empty if there is none. supplied says that it comes
	// from the job, and not from the tokenizer.
	ResponseTemplate() (spec string, supplied bool)
}

// Written is a reply as a chat template writes it.
type Written struct {
	// Prompt is the text of the prompt that the reply answers.
	Prompt string
	// Lead is the text before the reply in the finished conversation. It is empty if that is Prompt. Some
	// templates open or close the reasoning only in the prompt.
	Lead string
	// Text is the reply, and End is the text of the token that ends it. End is
	// empty when the template writes none.
	Text, End string
	// Guessed says that the template cannot write tool calls. Those in Text then
	// have the most common format.
	Guessed bool
}

// LookUp is the tool of the short conversations that show how a chat template writes
// tools and calls.
var LookUp = rollout.ToolSchema{
	Name: "look_up", Description: "Looks a word up in the dictionary.",
	Parameters: json.RawMessage(`{"type": "object", "properties": {"word": {"type": "string", "description": "The word."}, "count": {"type": "integer", "description": "How many entries."}}, "required": ["word"]}`),
}
