package contexts

import "cmp"

// These are the default limits for a long context. In a short context, the limits of tokens shrink to a
// share of its length.
const (
	defaultPromptTokens     = 8192
	defaultNotesTokens      = 2048
	defaultReserveTokens    = 16384
	defaultKeepRecentTokens = 20000
	defaultKeptObservations = 3
)

// atMost returns a default number of tokens, lowered to a share of the context length. A share of 0 or less stands for
// an unknown length, and lowers nothing.
func atMost(tokens, share int) int {
	if share <= 0 {
		return tokens
	}
	return min(tokens, share)
}

// stretchOfNotes returns how far notes may go beyond their limit. written is the limit that the user has set, or 0.
func stretchOfNotes(written int) Stretch {
	if written > 0 {
		return NoStretch
	}
	return StretchReasoning
}

// windowOf returns the context length of an agent's policy, or 0 if it is unknown. The agent may be nil, because a
// caller that only tries a trigger need not have one.
func windowOf(a Agent) int {
	if a == nil {
		return 0
	}
	return a.Abilities().Window
}

// tokenLimits has the two lengths that matter for a trigger on the length of the prompt. Both are 0 if
// there is no such trigger.
type tokenLimits struct {
	// trigger is the length of a prompt above which a compaction is due.
	trigger int
	// target is the length to which a compaction must bring the prompt to have made room.
	target int
}

// limitsOf returns the limits for a trigger on tokens. If the user has set the trigger, a compaction need only get
// below it. Under a default, a compaction must leave a quarter free: a context just below the trigger would be
// rewritten in each turn, and nobody has asked for that.
func limitsOf(trigger, written int) tokenLimits {
	if written > 0 {
		return tokenLimits{trigger, trigger}
	}
	return tokenLimits{trigger, trigger * 3 / 4}
}

// limits returns the limits of the trigger. Its default leaves half of a short context free: a quarter for the turn
// that passes the trigger, and a quarter for the notes.
func (t PromptTokens) limits(a Agent) tokenLimits {
	return limitsOf(cmp.Or(t.Max, atMost(defaultPromptTokens, windowOf(a)/2)), t.Max)
}

// tokenLimits returns the limits of the manager's lowest [PromptTokens] trigger.
func (b Base) tokenLimits(a Agent) (lowest tokenLimits) {
	for _, t := range abilitiesOfTrigger(b.Trigger).lengths {
		if own := t.limits(a); lowest.trigger == 0 || own.trigger < lowest.trigger {
			lowest = own
		}
	}
	return lowest
}

// maxNotesTokens returns the token limit of the notes.
func (m *Summarize) maxNotesTokens(a Agent) int {
	share := windowOf(a) / 4
	if m.cfg.InPlace {
		// In place, the notes get only half of their share. A call of the workspace or a repair can come before them,
		// and both must fit.
		share /= 2
	}
	return cmp.Or(m.written.MaxReplyTokens, atMost(defaultNotesTokens, share))
}

// fitted returns the options with the defaults for a context length. The longest summary and the kept messages then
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
	// Setting background_tokens counts as setting the trigger, because it asks for a longer context after each fold.
	return limitsOf(c.Window-c.ReserveTokens, m.cfg.ReserveTokens+c.BackgroundTokens)
}

// maxNotesTokens returns the token limit of a summary.
func (m *PrefixSummary) maxNotesTokens(a Agent) int {
	c := m.configFor(a)
	if c.InPlace && c.MaxReplyTokens == 0 {
		// A summary in place gets only half of the reserve, which must also hold the request, and the turn that has
		// passed the limit.
		return max(1, c.ReserveTokens/2)
	}
	return atMost(max(1, c.ReserveTokens*4/5), c.MaxReplyTokens)
}
