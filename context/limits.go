package contexts

import "cmp"

// The defaults for a long context. In a short one, they follow its length.
const (
	defaultPromptTokens     = 8192
	defaultNotesTokens      = 2048
	defaultReserveTokens    = 16384
	defaultKeepRecentTokens = 20000
	defaultKeptObservations = 3
)

// atMost lowers a default to its share of the window. The share of an unknown window is not positive.
func atMost(tokens, share int) int {
	if share <= 0 {
		return tokens
	}
	return min(tokens, share)
}

// windowOf returns the context length, or 0. A caller that only tries a trigger need not have an agent.
func windowOf(a Agent) int {
	if a == nil {
		return 0
	}
	return a.Abilities().Window
}

// limit leaves half of a short window free: a quarter for the turn that passes the limit, and one for the notes.
func (t PromptTokens) limit(a Agent) int {
	if t.Max > 0 {
		return t.Max
	}
	return atMost(defaultPromptTokens, windowOf(a)/2)
}

// MaxNotesTokens returns the most tokens of the notes. The agent puts a fold off that could leave
// no tokens for a reply.
func (m *Summarize) MaxNotesTokens(a Agent) int {
	return cmp.Or(m.written.MaxReplyTokens, atMost(defaultNotesTokens, windowOf(a)/4))
}

// fitted returns the options with the defaults for a window. The longest summary and the kept messages then
// leave almost a third of the trigger's tokens free.
func (c PrefixSummaryConfig) fitted(window int) PrefixSummaryConfig {
	c.Window = window
	c.ReserveTokens = cmp.Or(c.ReserveTokens, atMost(defaultReserveTokens, window/4))
	c.KeepRecentTokens = cmp.Or(c.KeepRecentTokens, atMost(defaultKeepRecentTokens, (window-c.ReserveTokens)*5/12))
	return c
}

func (m *PrefixSummary) configFor(a Agent) PrefixSummaryConfig {
	return m.cfg.fitted(m.window(a.Policy()))
}

// TokenLimit returns the length of a prompt above which the conversation is compacted.
func (m *PrefixSummary) TokenLimit(a Agent) int {
	c := m.configFor(a)
	return c.Window - c.ReserveTokens
}

// MaxNotesTokens is as [Summarize.MaxNotesTokens].
func (m *PrefixSummary) MaxNotesTokens(a Agent) int {
	c := m.configFor(a)
	if c.InPlace && c.MaxReplyTokens == 0 {
		// The reserve must also hold the request, and the turn that has passed the limit.
		return max(1, c.ReserveTokens/2)
	}
	return atMost(max(1, c.ReserveTokens*4/5), c.MaxReplyTokens)
}
