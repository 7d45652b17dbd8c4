package agent

import (
	"slices"
	"strings"

	"focus/rollout"
)

// minQuoteBytes is the length from which a shared text is cheaper than a copy.
const minQuoteBytes = 64

// foldConversation returns the conversation of s if a is the agent of a fold, and else nil.
func (a *Agent) foldConversation(s *rollout.State) *rollout.FoldConversation {
	if a.cfg.tag != rollout.TagFold {
		return nil
	}
	c := &rollout.FoldConversation{Tools: a.ToolsOf(s.Task)}
	for _, m := range s.Messages.All() {
		m = m.Whole()
		c.Contents = append(c.Contents, []string{m.Content})
		m.Content = ""
		c.Messages = append(c.Messages, m)
	}
	return c
}

// sharingQuotes returns c without its own copy of the folded messages. c may be nil.
func sharingQuotes(c *rollout.FoldConversation, folded rollout.List[rollout.Message]) *rollout.FoldConversation {
	if c == nil {
		return nil
	}
	shared := &rollout.FoldConversation{Messages: c.Messages, Tools: c.Tools}
	for _, pieces := range c.Contents {
		shared.Contents = append(shared.Contents, splitAtQuotes(strings.Join(pieces, ""), folded))
	}
	return shared
}

// splitAtQuotes returns pieces that together are the text. It finds quotes that are in the order of the messages.
func splitAtQuotes(text string, quoted rollout.List[rollout.Message]) (pieces []string) {
	for _, m := range quoted.All() {
		if len(m.Content) < minQuoteBytes {
			continue
		}
		if before, after, found := strings.Cut(text, m.Content); found {
			pieces = append(pieces, strings.Clone(before), m.Content) // a slice would keep the whole text alive
			text = after
		}
	}
	if pieces != nil {
		text = strings.Clone(text)
	}
	return append(pieces, text)
}

// setAside gives the newest turns, those of a fold, a conversation of their own if the prompt after them continues
// the row of the task. Otherwise they would end that row, and the next one would repeat all of it.
func (st *step) setAside(turns []*rollout.Turn, prompt rollout.Tokens) {
	if len(turns) == 0 || st.agent.cfg.Legacy.QuestionsEndRows {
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

// asideOf returns the conversation of a side question.
func asideOf(c *rollout.FoldConversation, number int) *rollout.Conversation {
	aside := &rollout.Conversation{Number: number, Aside: true, Tools: c.Tools}
	for i, m := range c.Messages {
		m.Content = strings.Join(c.Contents[i], "")
		aside.Messages = aside.Messages.Append(m)
	}
	return aside
}

// lastInRow returns the last turn that is no side question, or nil.
func lastInRow(s *rollout.State) *rollout.Turn {
	for t := range s.Backward() {
		if !t.IsSideQuestion() {
			return t
		}
	}
	return nil
}
