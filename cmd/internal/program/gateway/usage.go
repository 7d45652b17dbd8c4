package gateway

import (
	"slices"
	"strings"

	"focus/agent"
)

// reasoningTail is how many bytes from the end of a reasoning are searched in the sampled text, if the whole reasoning
// is not there.
const reasoningTail = 64

// reasoningTokens counts the sampled tokens of a reply up to the end of its reasoning.
func (m *Model) reasoningTokens(taken *agent.Taken) int {
	reasoning := strings.TrimSpace(taken.Message.Reasoning)
	if reasoning == "" || m.abilities.Decode == nil {
		return 0
	}
	text, ends := m.abilities.Decode(taken.Turn.Sampled())
	at := strings.Index(text, reasoning)
	if at < 0 {
		// The reasoning begins in a prefill, which was not sampled.
		reasoning = reasoning[max(0, len(reasoning)-reasoningTail):]
		at = strings.Index(text, reasoning)
	}
	if at < 0 {
		return 0
	}
	last, _ := slices.BinarySearch(ends, at+len(reasoning))
	return min(last+1, len(ends))
}
