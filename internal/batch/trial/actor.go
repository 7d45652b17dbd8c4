package trial

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"focus/internal/batch/readback"
	"focus/parser"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// line is one reply of a script.
type line struct {
	rollout.Message
	// cut is the beginning of a reply that a token limit cuts there. It is nil if the
	// reply is complete.
	cut []rollout.TokenID
}

// actor is a policy that replies with the lines of a script, in the model's own format.
type actor struct {
	*render.Chat
	dialect parser.Parser
	tools   []rollout.ToolSchema
	lines   []line
	// sent has the prompts so far, and said the message of each reply.
	sent []policy.Prompt
	said []rollout.Message
	// raw is the text of every reply. If it is empty, the lines are used.
	raw string
}

func (a *actor) Version() rollout.PolicyVersion { return "script" }

// Generate replies with the next line.
func (a *actor) Generate(_ context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	n := len(a.sent)
	if n >= len(a.lines) {
		return rollout.Completion{}, &policy.Error{Kind: policy.KindRefused, Server: "script", Detail: fmt.Sprintf("the conversation did not end after its last reply, number %d", n)}
	}
	a.sent = append(a.sent, p)
	ids := a.lines[n].cut
	if ids == nil {
		var err error
		if ids, err = a.write(a.lines[n].Message, p); err != nil {
			return rollout.Completion{}, err
		}
	}
	c := rollout.Completion{
		Tokens: ids, Logprobs: make([]float32, len(ids)), LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishStop, Matched: ids[len(ids)-1],
		Versions: []rollout.VersionSpan{{Version: a.Version(), Start: 0, End: len(ids)}}, Exact: true, Server: "script",
	}
	for i := range c.Logprobs {
		c.Logprobs[i] = -0.5
	}
	if a.lines[n].cut != nil {
		c.Finish, c.Matched = rollout.FinishLength, -1
	}
	return c, nil
}

// write returns the ids of a reply, with the token that ends it.
func (a *actor) write(m rollout.Message, p policy.Prompt) ([]rollout.TokenID, error) {
	tail, _ := a.Decode(p.Tokens.From(max(0, p.Tokens.Len()-parser.PromptTail)))
	text, end, err := a.text(m, tail)
	if err != nil {
		return nil, err
	}
	a.said = append(a.said, truth(m, text))
	return a.model().IDs(text, end), nil
}

func (a *actor) model() readback.Model {
	return readback.Model{Can: a.Chat.Abilities(), Parser: a.dialect, Tools: a.tools}
}

// truth returns the part of a message that is in its text. Some chat templates leave out text
// beside a tool call.
func truth(m rollout.Message, text string) rollout.Message {
	out := rollout.Message{ToolCalls: m.ToolCalls}
	if strings.Contains(text, thought) {
		out.Reasoning = thought
	}
	if strings.Contains(text, m.Content) {
		out.Content = m.Content
	}
	return out
}

// text returns what the model would write after a prompt.
func (a *actor) text(m rollout.Message, prompt string) (text, end string, err error) {
	if a.raw != "" {
		return a.raw, "", nil
	}
	asked := rollout.User("What is this?")
	w, err := a.Sample([]rollout.Message{asked, m}, a.tools)
	if err != nil {
		return "", "", fmt.Errorf("write a reply: %w", err)
	}
	if w.Guessed && len(m.ToolCalls) > 0 && len(a.read(w.Text, w.End, "").Message.ToolCalls) == 0 {
		return "", "", errors.New("the chat template does not show how the model writes a tool call, so it cannot be tested with tools")
	}
	if m.Reasoning != "" {
		text = a.model().After(prompt, m.Reasoning, w.Text)
		if a.read(text, w.End, prompt).Message.Reasoning == m.Reasoning {
			return text, w.End, nil
		}
		// The template does not show the reasoning of a reply like this one.
		m.Reasoning = ""
		if w, err = a.Sample([]rollout.Message{asked, m}, a.tools); err != nil {
			return "", "", fmt.Errorf("write a reply: %w", err)
		}
		m.Reasoning = thought
	}
	return a.model().After(prompt, m.Reasoning, w.Text), w.End, nil
}

// read parses a complete reply with the dialect.
func (a *actor) read(text, end, prompt string) parser.Parsed {
	r := parser.Finished(text, end)
	r.Tools, r.Thinking = a.tools, parser.Thinks(a.dialect, prompt)
	return a.dialect.Parse(r)
}
