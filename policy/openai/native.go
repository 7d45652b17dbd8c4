package openai

import (
	"errors"
	"strings"

	"focus/internal/client/chatapi"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// native is the parser for the tool calls that the chat API has already parsed. It is also the policy's template, where
// [parser.Choose] finds it.
type native struct{ vocabulary }

func (native) Sample([]rollout.Message, []rollout.ToolSchema) (policy.Written, error) {
	return policy.Written{}, errors.New("a chat API does not show its chat template")
}
func (native) Knows(string) bool                            { return false }
func (native) DescribesCalls() bool                         { return false }
func (native) Reasoning() (open, closing string, err error) { return "", "", nil }

// SpentLimit tells the agent that a cut reply has reached max_tokens. The number of its ids does not
// show this, because the API counts with another tokenizer and can hide reasoning.
func (native) SpentLimit(reply []rollout.TokenID) bool {
	return len(reply) > 0 && reply[len(reply)-1] == markSpent
}

func (native) Abilities() parser.Abilities {
	return parser.Abilities{Kinds: []rollout.ActionKind{rollout.ActionText, rollout.ActionToolCalls}}
}

func (n native) Parse(r parser.Reply) parser.Parsed {
	m, spans := n.message(r.Tokens)
	// After a stop string, the text of the reply is shorter than the text of its ids.
	whole, _ := n.decode(r.Tokens)
	if cut, ok := strings.CutPrefix(whole, r.Text); ok && r.Matched < 0 {
		m.Content = strings.TrimSuffix(m.Content, cut)
	}
	// A server without a reasoning parser leaves the reasoning in the content.
	content := parser.Finished(m.Content, "")
	content.KeepBlanks = r.KeepBlanks
	p := parser.Text().Parse(content)
	p.Message.Reasoning = m.Reasoning + p.Message.Reasoning
	p.Message.Sampled = r.Tokens
	if len(m.ToolCalls) == 0 {
		return p
	}
	p.Status = rollout.ParseOK
	p.Action = rollout.Calls{Calls: m.ToolCalls, Content: p.Message.Content}
	for i, call := range m.ToolCalls {
		a := rollout.Attempt{Status: rollout.ParseOK, Span: spans[i]}
		switch {
		case r.Finish != rollout.FinishStop:
			a.Status, a.Reason = rollout.ParseTruncated, "the reply reached its limit of tokens"
		case !chatapi.WellFormed(call):
			a.Status, a.Reason = rollout.ParseMalformed, "a call needs a name, and one JSON object as its arguments"
		default:
			a.Call = call
		}
		if a.Status != rollout.ParseOK {
			// One bad call makes the whole reply invalid, so none of its calls is run.
			p.Status = a.Status
			p.Action = rollout.Invalid{Status: a.Status, Feedback: "No tool was called, because " + a.Reason + ". Try again."}
		}
		p.Attempts = append(p.Attempts, a)
	}
	p.Message.ToolCalls = m.ToolCalls
	if p.Status != rollout.ParseOK {
		// An API refuses a later request that has a call without a result, so these calls stay as text.
		p.Message.Content = chatapi.InWords(p.Message)
		p.Message.ToolCalls = nil
	}
	return p
}
