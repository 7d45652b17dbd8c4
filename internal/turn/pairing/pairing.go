// Package pairing finds which tool calls and results of a conversation belong together. It checks what a context
// manager has made of a conversation.
package pairing

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// pairing says which calls and results of a conversation belong together.
type pairing struct {
	// answered has the call of each result, by the position of the result.
	answered map[int]rollout.ToolCall
	// unanswered has the calls without a result.
	unanswered []placedCall
}

type placedCall struct {
	rollout.ToolCall
	at int
}

// pair gives each result the first open call of the reply before it that has its id. One without an id takes any.
func pair(messages []rollout.Message) pairing {
	p := pairing{answered: map[int]rollout.ToolCall{}}
	var open []placedCall
	for i := range messages {
		m := &messages[i]
		if m.Role != rollout.RoleTool {
			p.unanswered = append(p.unanswered, open...)
			open = nil
			for _, c := range m.ToolCalls {
				open = append(open, placedCall{c, i})
			}
			continue
		}
		if k := slices.IndexFunc(open, func(c placedCall) bool { return m.ToolCallID == "" || m.ToolCallID == c.ID }); k >= 0 {
			p.answered[i] = open[k].ToolCall
			open = slices.Delete(open, k, k+1)
		}
	}
	p.unanswered = append(p.unanswered, open...)
	return p
}

// NoResultError returns the error for a call in the message at a position.
func NoResultError(call rollout.ToolCall, at int) error {
	return fmt.Errorf("message %d calls %q, and its result does not follow: keep or remove a call together with its results, as c.last_turns does", at, call.Name)
}

// Check is [Mended] for a conversation in which each call must have its results.
func Check(messages, old []rollout.Message) ([]rollout.Message, error) {
	// A call that had no result before stays as it is: a game can answer it with a message of the user.
	before := pair(old)
	for _, c := range pair(messages).unanswered {
		if !slices.ContainsFunc(before.unanswered, func(other placedCall) bool { return content.SameCall(c.ToolCall, other.ToolCall) }) {
			return nil, NoResultError(c.ToolCall, c.at)
		}
	}
	return Mended(messages, old)
}

// Mended is [WithoutStrayResults], and also gives each new result the id and the name of its call.
func Mended(messages, old []rollout.Message) ([]rollout.Message, error) {
	messages = slices.Clone(messages)
	for i, call := range pair(messages).answered {
		m := &messages[i]
		if m.Name == "" && !slices.ContainsFunc(old, func(other rollout.Message) bool { return content.Same(*m, other) }) {
			m.ToolCallID = cmp.Or(m.ToolCallID, call.ID)
			m.Name = call.Name
		}
	}
	return WithoutStrayResults(messages, old)
}

// HasStrayResult reports whether a result answers no call of the reply before it.
func HasStrayResult(messages []rollout.Message) bool {
	results := 0
	for i := range messages {
		if messages[i].Role == rollout.RoleTool {
			results++
		}
	}
	return results > 0 && results > len(pair(messages).answered)
}

// WithoutStrayResults leaves out each result whose call was cut off, as the built-in managers do. old has the messages
// from which the conversation was made. After an error, the returned conversation is still the best one to go on with.
func WithoutStrayResults(messages, old []rollout.Message) (out []rollout.Message, err error) {
	hadCall := map[string]bool{}
	for _, c := range pair(old).answered {
		hadCall[c.ID] = c.ID != ""
	}
	now := pair(messages)
	for i, m := range messages {
		_, hasCall := now.answered[i]
		switch {
		case hasCall || m.Role != rollout.RoleTool || !hadCall[m.ToolCallID]:
		case i > 0 && messages[i-1].Role == rollout.RoleAssistant && messages[i-1].Sampled == nil:
			// The manager has written or edited that reply, so it surely wants the model to read this result.
			err = cmp.Or(err, fmt.Errorf("message %d is the result of a call that the message before it does not have: keep the call, or give the result the role user", i))
			m.Role = rollout.RoleUser
			m.ToolCallID = ""
			m.Name = ""
		default:
			continue
		}
		out = append(out, m)
	}
	if out == nil {
		return messages, errors.New("the conversation has only results without their calls: begin it with c.seed")
	}
	return out, err
}
