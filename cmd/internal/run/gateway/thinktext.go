package gateway

import (
	"strings"

	"focus/cmd/internal/run/gateway/wire"
)

// withoutThinkText returns a reply that came back with the reasoning of sent in its text, with that reasoning in its
// own field again. Any other message is returned as it is.
//
// With Responses, pydantic-ai 2.82.0 sends the reasoning of a model that it does not know to reason as
// "<think>\nwhy\n</think>" before the text. The model has said just that, so it keeps its ids.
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
