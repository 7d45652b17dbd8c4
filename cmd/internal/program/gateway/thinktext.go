package gateway

import (
	"strings"

	"focus/cmd/internal/program/gateway/wire"
)

// withoutThinkText undoes a change that some programs make to a reply: they send its reasoning back as a part of its
// text. It moves that reasoning into its own field again, and returns any other message as it is.
//
// With Responses, pydantic-ai 2.82.0 sends the reasoning of a model that it does not know to reason as
// "<think>\nwhy\n</think>" before the text. The model has said just that, so the reply keeps its token ids.
func withoutThinkText(sent, returned *wire.Message) *wire.Message {
	reasoning := strings.TrimSpace(sent.Reasoning)
	if reasoning == "" || returned.Reasoning != "" || returned.Content == sent.Content {
		return returned
	}
	text := returned.Content
	for _, part := range []string{"<think>", reasoning, "</think>"} {
		var found bool
		text, found = strings.CutPrefix(strings.TrimSpace(text), part)
		if !found {
			return returned
		}
	}
	split := *returned
	split.Reasoning = sent.Reasoning
	split.Content = text
	return &split
}
