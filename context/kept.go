package contexts

import (
	"slices"

	"focus/context/internal/summary"
	"focus/rollout"
)

// This file tells context managers where they may cut a conversation, and whether the rest fits the context length.

// replies returns the positions of the model's replies in the conversation, after the task's first messages.
func (c *Compaction) replies() (positions []int) {
	for i := c.SeedLen(); i < len(c.Messages); i++ {
		if m := &c.Messages[i]; m.Role == rollout.RoleAssistant && !m.Summary {
			positions = append(positions, i)
		}
	}
	return positions
}

// hasTaskTools reports whether the environment has tools. Without them, its observations are messages of the user.
func (c *Compaction) hasTaskTools() bool {
	can := c.Agent.Env().Abilities()
	return len(can.Tools) > 0 || can.ToolsVary || c.Rollout.Tools != nil || can.RowTools && len(c.Rollout.Task.Tools) > 0
}

// afterLastReply returns where the messages begin that the model has not read.
func (c *Compaction) afterLastReply() int {
	at := len(c.Messages)
	for at > c.SeedLen() && c.Messages[at-1].Role != rollout.RoleAssistant && !c.Messages[at-1].Summary {
		at--
	}
	return at
}

// unreadFrom returns the latest position at which the conversation can be cut without losing a message that the model
// has not read. Unread tool results keep the reply with their calls.
func (c *Compaction) unreadFrom() int {
	at := c.afterLastReply()
	if at > c.SeedLen() && len(c.Messages[at-1].ToolCalls) > 0 {
		return at - 1
	}
	return at
}

// cutFrom returns the first position, from at on, at which the conversation may be cut. It lies after the task's first
// messages, and not between a call and its results.
func (c *Compaction) cutFrom(at int) int {
	at = max(at, c.SeedLen())
	for at < len(c.Messages) && c.Messages[at].Role == rollout.RoleTool {
		at++
	}
	return at
}

// leavesRoom reports whether a new conversation would leave room for a reply. That conversation has the task's first
// messages, then middle, then the old messages from a position on, and extra further tokens.
func (c *Compaction) leavesRoom(middle []rollout.Message, from, extra int) bool {
	return c.MaxPrompt == 0 || c.promptTokens(middle, from)+extra <= c.MaxPrompt
}

// fitsWindow reports whether a new conversation would leave room for at least one token. That conversation has the
// task's first messages, then middle, then the old messages from a position on.
func (c *Compaction) fitsWindow(middle []rollout.Message, from int) bool {
	window := windowOf(c.Agent)
	return window == 0 || c.promptTokens(middle, from) < window
}

func (c *Compaction) promptTokens(middle []rollout.Message, from int) int {
	// A conversation that the template refuses counts as fitting. The next turn reports the error.
	p, _ := c.Agent.Policy().Prepare(slices.Concat(c.Seed, middle, c.Messages[from:]), c.Tools)
	return p.Tokens.Len()
}

// messageTokens returns a function that counts the tokens of a message, without those that the template puts around it.
// It estimates them if the policy has no tokenizer.
func messageTokens(a Agent) func(rollout.Message) int {
	encode := a.Abilities().Encode
	ofPicture := pictureTokens(a)
	return func(m rollout.Message) int {
		if len(m.Sampled) > 0 {
			return len(m.Sampled)
		}
		if encode == nil {
			return summary.EstimateWith(m, ofPicture)
		}
		tokens := len(encode(m.Reasoning + m.Content))
		for _, call := range m.ToolCalls {
			tokens += len(encode(call.Name + string(call.Arguments)))
		}
		for _, p := range m.Pictures {
			tokens += ofPicture(p.Picture)
		}
		return tokens
	}
}
