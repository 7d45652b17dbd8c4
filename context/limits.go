package contexts

// MaxNotesTokens returns the most tokens of the notes. The agent puts a fold off that could leave
// no tokens for a reply.
func (m *Summarize) MaxNotesTokens() int { return m.cfg.MaxReplyTokens }

// MaxNotesTokens is as [Summarize.MaxNotesTokens].
func (m *PrefixSummary) MaxNotesTokens() int {
	tokens := max(1, m.cfg.ReserveTokens*4/5)
	if m.cfg.MaxReplyTokens > 0 {
		return min(tokens, m.cfg.MaxReplyTokens)
	}
	return tokens
}
