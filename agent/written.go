package agent

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// writeTurn makes a turn without sampling. It has the ids that the policy would have sampled to answer the prompt with
// this reply, as the chat template writes it.
func (st *step) writeTurn(reply rollout.Message) (*Taken, error) {
	a, s := st.agent, st.asked()
	if a.can.Template == nil || a.can.Encode == nil || !a.can.ExactTokens {
		return nil, policy.ErrInexact
	}
	// The text "<|im_start|>system" in a reply would be encoded as the beginning of a real system message.
	if a.hasControlToken(reply) {
		return nil, errors.New("the reply has the text of a control token")
	}
	tools := a.ToolsOf(s.Task)
	sent := a.tail(st.prompt.Tokens)
	reader := a.wholeParser()
	closing := reader.Abilities().Reasoning.Close
	if closing != "" && strings.HasSuffix(strings.TrimSpace(sent), closing) {
		reply.Reasoning = "" // the prompt has switched it off
	}
	messages := append(s.Messages.AppendTo(nil), reply)
	for i := range messages {
		messages[i].Sampled = nil // Sample works with text
	}
	w, err := a.can.Template.Sample(messages, tools)
	if err != nil {
		return nil, err
	}
	// Some templates open the reasoning in the prompt, and leave it out of a finished reply.
	switch {
	case !parser.Thinks(reader, sent):
		// The prompt has not opened it, so the text is complete.
	case !strings.Contains(w.Text, closing):
		// Without a closing tag, the parser would read the whole answer as reasoning.
		w.Text = reply.Reasoning + "\n" + closing + "\n\n" + w.Text
	case strings.HasPrefix(strings.TrimSpace(w.Text), closing):
		w.Text = reply.Reasoning + w.Text
	}
	c := rollout.Completion{Tokens: a.encodeAfter(sent, w.Text), Finish: rollout.FinishStop, Matched: -1, Exact: true}
	// A sampled reply ends with its stop id, such as <|im_end|>, so this one does too. If the template ends a
	// reply in another way, that text comes with the next prompt.
	if end := a.encodeAfter(sent+w.Text, w.End); len(end) == 1 && slices.Contains(a.can.StopIDs, end[0]) {
		c.Tokens = append(c.Tokens, end[0])
		c.Matched = end[0]
	}
	if len(c.Tokens) == 0 {
		return nil, errors.New("the reply is empty")
	}
	taken := st.newExchange().read(rollout.NewTurn(st.prompt.Tokens, c), stopHit{})
	if n := len(reply.ToolCalls); n > 0 && len(taken.Message.ToolCalls) != n {
		return nil, fmt.Errorf("the reply has %d tool calls, and the parser reads %d in what the chat template writes: %.200q", n, len(taken.Message.ToolCalls), w.Text)
	}
	return taken, nil
}

// encodeAfter returns the ids of a text that follows another. Some tokenizers put a space before a text that stands alone.
func (a *Agent) encodeAfter(before, text string) []rollout.TokenID {
	head := a.can.Encode(before)
	joined := a.can.Encode(before + text)
	if len(joined) >= len(head) && slices.Equal(joined[:len(head)], head) {
		return joined[len(head):]
	}
	return a.can.Encode(text)
}

// hasControlToken reports whether a text of a reply would become a special token.
func (a *Agent) hasControlToken(reply rollout.Message) bool {
	text := reply.Reasoning + "\n" + reply.Content
	for _, c := range reply.ToolCalls {
		text += "\n" + string(c.Arguments)
	}
	ids := a.can.Encode(text)
	if a.hasStopID(ids) {
		return true
	}
	// Text leaves special tokens out, and Decode writes them.
	all, _ := a.can.Decode(ids)
	return a.can.Text != nil && len(a.can.Text(ids)) < len(all)
}

func (a *Agent) hasStopID(ids []rollout.TokenID) bool {
	return slices.ContainsFunc(ids, func(id rollout.TokenID) bool { return slices.Contains(a.can.StopIDs, id) })
}
