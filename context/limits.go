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

// tokenLimits are those of a trigger on tokens. Both are 0 if there is none.
type tokenLimits struct {
	// trigger is the length of a prompt above which it fires.
	trigger int
	// target is the length to which a compaction must bring the prompt to have made room.
	target int
}

// limitsOf takes a written trigger at its word. Under a default, a compaction must leave a quarter free: a context
// just below the trigger would be rewritten in each turn, and nobody has asked for that.
func limitsOf(trigger, written int) tokenLimits {
	if written > 0 {
		return tokenLimits{trigger, trigger}
	}
	return tokenLimits{trigger, trigger * 3 / 4}
}

// tokenLimits returns those of the lowest [PromptTokens]. Its default leaves half of a short window free: a quarter
// for the turn that passes it, and one for the notes.
func (b Base) tokenLimits(a Agent) (lowest tokenLimits) {
	for each := range leaves(b.Trigger) {
		t, ok := each.(PromptTokens)
		if !ok {
			continue
		}
		trigger := cmp.Or(t.Max, atMost(defaultPromptTokens, windowOf(a)/2))
		if lowest.trigger == 0 || trigger < lowest.trigger {
			lowest = limitsOf(trigger, t.Max)
		}
	}
	return lowest
}

// TokenLimit returns the value for [rollout.Rewrite].TokenLimit.
func (b Base) TokenLimit(a Agent) int { return b.tokenLimits(a).target }

// MaxNotesTokens returns the most tokens of the notes. The agent puts a fold off that could leave
// no tokens for a reply.
func (m *Summarize) MaxNotesTokens(a Agent) int {
	share := windowOf(a) / 4
	if m.cfg.InPlace {
		share /= 2 // a call of the workspace or a repair can come before the notes, and both must fit
	}
	return cmp.Or(m.written.MaxReplyTokens, atMost(defaultNotesTokens, share))
}

// fitted returns the options with the defaults for a window. The longest summary and the kept messages then
// leave almost a third of the trigger's tokens free.
func (c PrefixSummaryConfig) fitted(window int) PrefixSummaryConfig {
	c.Window = window
	c.ReserveTokens = cmp.Or(c.ReserveTokens, atMost(defaultReserveTokens, window/4))
	c.KeepRecentTokens = cmp.Or(c.KeepRecentTokens, atMost(defaultKeepRecentTokens, (window-c.ReserveTokens-c.BackgroundTokens)*5/12))
	return c
}

func (m *PrefixSummary) configFor(a Agent) PrefixSummaryConfig {
	return m.cfg.fitted(m.window(a.Policy()))
}

func (m *PrefixSummary) tokenLimits(a Agent) tokenLimits {
	c := m.configFor(a)
	// Whoever writes background_tokens has asked for a longer context after each fold.
	return limitsOf(c.Window-c.ReserveTokens, m.cfg.ReserveTokens+c.BackgroundTokens)
}

// TokenLimit is as [Base.TokenLimit].
func (m *PrefixSummary) TokenLimit(a Agent) int { return m.tokenLimits(a).target }

// MaxNotesTokens is as [Summarize.MaxNotesTokens].
func (m *PrefixSummary) MaxNotesTokens(a Agent) int {
	c := m.configFor(a)
	if c.InPlace && c.MaxReplyTokens == 0 {
		// The reserve must also hold the request, and the turn that has passed the limit.
		return max(1, c.ReserveTokens/2)
	}
	return atMost(max(1, c.ReserveTokens*4/5), c.MaxReplyTokens)
}
