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

// writeTurn makes a turn from a given reply, without sampling. The turn has the ids that the policy would have sampled
// for this reply, as the chat template writes it.
func (st *step) writeTurn(reply rollout.Message) (*Taken, error) {
	a, s := st.agent, st.stateToAnswer()
	if a.can.Template == nil || a.can.Encode == nil || !a.can.ExactTokens {
		return nil, policy.ErrInexact
	}
	// The text "<|im_start|>system" in a reply would be encoded as the beginning of a real system message.
	if a.hasControlToken(reply) {
		return nil, errors.New("the reply has the text of a control token")
	}
	tools := a.toolsIn(s)
	sent := a.promptTail(st.prompt.Tokens)
	reader := a.wholeParser()
	closing := reader.Abilities().Reasoning.Close
	if closing != "" && strings.HasSuffix(strings.TrimSpace(sent), closing) {
		// The prompt has closed the reasoning already, so the reply has none.
		reply.Reasoning = ""
	}
	messages := append(s.Messages.AppendTo(nil), reply)
	for i := range messages {
		// The template renders the text of each message, and must not use its sampled ids.
		messages[i].Sampled = nil
	}
	w, err := a.can.Template.Sample(messages, tools)
	if err != nil {
		return nil, err
	}
	// Some templates open the reasoning in the prompt, and leave it out of a finished reply.
	switch {
	case !parser.Thinks(reader, sent):
		// The prompt has not opened the reasoning, so the rendered reply is complete.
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
	var text strings.Builder
	text.WriteString(reply.Reasoning + "\n" + reply.Content)
	for _, c := range reply.ToolCalls {
		text.WriteString("\n" + string(c.Arguments))
	}
	ids := a.can.Encode(text.String())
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
