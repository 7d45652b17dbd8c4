package agent

import (
	"slices"
	"strings"

	"focus/rollout"
)

// minQuoteBytes is the minimum length of a quoted message for which sharing its memory is cheaper than a copy.
const minQuoteBytes = 64

// foldConversation returns the conversation in which a fold writes its notes. It returns nil unless the agent is the
// agent of a fold.
func (a *Agent) foldConversation(s *rollout.State) *rollout.FoldConversation {
	if a.cfg.tag != rollout.TagFold {
		return nil
	}
	c := &rollout.FoldConversation{Tools: a.toolsIn(s), MaxTokens: a.cfg.MaxTokens}
	for _, m := range s.Messages.All() {
		m = m.Whole()
		c.Contents = append(c.Contents, []string{m.Content})
		m.Content = ""
		c.Messages = append(c.Messages, m)
	}
	return c
}

// sharingQuotes returns the conversation of a fold in which each quote of a folded message shares its memory with that
// message. For nil it returns nil.
func sharingQuotes(c *rollout.FoldConversation, folded rollout.List[rollout.Message]) *rollout.FoldConversation {
	if c == nil {
		return nil
	}
	shared := &rollout.FoldConversation{Messages: c.Messages, Tools: c.Tools, MaxTokens: c.MaxTokens, Shortened: c.Shortened}
	for _, pieces := range c.Contents {
		shared.Contents = append(shared.Contents, splitAtQuotes(strings.Join(pieces, ""), folded))
	}
	return shared
}

// splitAtQuotes splits a text into pieces, so that each quoted message is a piece that shares the message's memory. It
// finds only quotes that stand in the order of the messages.
func splitAtQuotes(text string, quoted rollout.List[rollout.Message]) (pieces []string) {
	for _, m := range quoted.All() {
		if len(m.Content) < minQuoteBytes {
			continue
		}
		if before, after, found := strings.Cut(text, m.Content); found {
			// The text before the quote is cloned, because a slice of it would keep the whole text in memory.
			pieces = append(pieces, strings.Clone(before), m.Content)
			text = after
		}
	}
	if pieces != nil {
		text = strings.Clone(text)
	}
	return append(pieces, text)
}

// setAside turns the turns of a fold into side questions if the prompt after the fold continues the task's training
// sequence. Otherwise these turns would end that sequence, and the next sequence would repeat all of it.
func (st *step) setAside(turns []*rollout.Turn, prompt rollout.Tokens) {
	if len(turns) == 0 {
		return
	}
	for last := range st.state.Backward() {
		if last.Conversation != nil || !last.InPlace && slices.Contains(turns, last) {
			continue
		}
		if last.Tag != rollout.TagTask || !prompt.HasPrefix(last.Context) {
			return
		}
		for _, t := range turns {
			if t.Conversation == nil && t.Fold != nil {
				t.Conversation = asideOf(t.Fold, st.state.Compactions)
			}
		}
		return
	}
}

// asideOf converts the conversation of a fold into the conversation of a side question, which does not end the task's
// training sequence.
func asideOf(c *rollout.FoldConversation, number int) *rollout.Conversation {
	aside := &rollout.Conversation{Number: number, Aside: true, Tools: c.Tools}
	for i, m := range c.Messages {
		m.Content = strings.Join(c.Contents[i], "")
		aside.Messages = aside.Messages.Append(m)
	}
	return aside
}

// lastInRow returns the rollout's last turn, or nil. It skips side questions, which are no part of the
// task's training sequence.
func lastInRow(s *rollout.State) *rollout.Turn {
	for t := range s.Backward() {
		if !t.IsSideQuestion() {
			return t
		}
	}
	return nil
}
