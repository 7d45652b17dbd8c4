package trial

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// considered plays a reply with a tool call inside its reasoning, followed by an answer. The call
// must not run. This finds parsers that do not know the reasoning markers of the chat template. It
// is left out if the model has no reasoning, or if its reasoning cannot contain a call.
func (g *game) considered(ctx context.Context) []Game {
	const name, answer = "a tool call inside the reasoning", "An owl is a bird."
	broke := func(format string, args ...any) []Game {
		return []Game{{Name: name, Problems: []string{fmt.Sprintf(format, args...)}}}
	}
	who, ag, state, err := g.start(ctx, script{name: name, steps: 1})
	if err != nil {
		return broke("%v", err)
	}
	first, err := ag.Next(state)
	if err != nil {
		return broke("%v", err)
	}
	before, after := g.reasoning(g.text(first.Tokens.Slice()))
	call, _, err := who.text(says("", "", call("considered")).Message, "")
	if _, closing, _ := g.chat.Reasoning(); closing != "" {
		// Some templates write an empty block of reasoning before the call.
		if i := strings.LastIndex(call, closing); i >= 0 {
			call = call[i+len(closing):]
		}
	}
	if err != nil || after == "" || g.shareMarkers(before+after, call) {
		return nil
	}
	thoughts := thought + " " + call + " would be a guess."
	who.raw, who.lines = before+thoughts+after+answer, []line{says("", answer)}
	next, err := ag.Advance(ctx, state)
	if err != nil {
		return broke("%v", err)
	}
	got := reply(next)
	switch {
	case len(got.ToolCalls) > 0:
		return broke("a tool call inside the reasoning ran: %q", who.raw)
	case !strings.Contains(got.Reasoning, thought) || strings.Contains(got.Content, thought) || !strings.Contains(got.Content, answer):
		return broke("reasoning with a tool call inside it was not read as reasoning: %q", who.raw)
	}
	return []Game{{Name: name}}
}

// reasoning returns the text before and after the reasoning of a reply. after is empty if the model
// has no known reasoning.
func (g *game) reasoning(prompt string) (before, after string) {
	open, closing, err := g.chat.Reasoning()
	if err != nil {
		return "", ""
	}
	opened := open != "" && strings.HasSuffix(strings.TrimSpace(prompt), open)
	const answer = "It is one."
	if w, err := g.chat.Sample([]rollout.Message{rollout.User("What is this?"), says(thought, answer).Message}, nil); err == nil {
		before, rest, shown := strings.Cut(w.Text, thought)
		after, _, answered := strings.Cut(rest, answer)
		if shown && answered && strings.TrimSpace(after) != "" {
			if !opened && strings.TrimSpace(before) == "" {
				return "", "" // the prompt has closed the reasoning
			}
			return before, after
		}
	}
	if opened {
		open = ""
	}
	return open, closing
}

// shareMarkers reports whether both texts contain the same added token. gpt-oss writes reasoning and
// tool calls as separate messages, so its reasoning cannot contain a call.
func (g *game) shareMarkers(a, b string) bool {
	return slices.ContainsFunc(g.added, func(m string) bool { return strings.Contains(a, m) && strings.Contains(b, m) })
}
