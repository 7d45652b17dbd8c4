package gateway

import (
	"slices"
	"strings"

	"focus/agent"
)

// reasoningTail is the number of bytes by which the end of a reasoning is found.
const reasoningTail = 64

// reasoningTokens counts the sampled ids of a reply up to the last one that has text of its reasoning.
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
