package method

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"focus/internal/content"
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

// checkOwnResults refuses a call that is followed by the result of another turn, as in messages[:3] + messages[-3:].
// Ids need not show that, because a model that writes them itself can repeat one.
func checkOwnResults(items []item, live []rollout.Message) error {
	for i := 1; i < len(items); i++ {
		call, result := items[i-1], items[i]
		if call.At == nil || result.At == nil || call.Equal || result.Equal || live[*result.At].Role != rollout.RoleTool {
			continue
		}
		calls := live[*call.At].ToolCalls
		if distance := *result.At - *call.At; len(calls) > 0 && (distance < 1 || distance > len(calls)) {
			return withoutResult(placedCall{calls[0], i - 1})
		}
	}
	return nil
}

func withoutResult(c placedCall) error {
	return fmt.Errorf("message %d calls %q, and its result does not follow: keep or remove a call together with its results, as c.last_turns does", c.at, c.Name)
}

// checkAnswered refuses a call without its result. What the live conversation or the seed has in that way stays: a
// game can answer a call with a message of the user.
func checkAnswered(messages, live, seed []rollout.Message) error {
	before := pair(slices.Concat(seed, live))
	for _, c := range pair(messages).unanswered {
		if !slices.ContainsFunc(before.unanswered, func(other placedCall) bool { return content.SameCall(c.ToolCall, other.ToolCall) }) {
			return withoutResult(c)
		}
	}
	return nil
}

// paired leaves out a result whose call was cut off, as the built-in managers do.
func paired(messages, live, seed []rollout.Message) ([]rollout.Message, error) {
	old := slices.Concat(seed, live)
	before, now := pair(old), pair(messages)
	hadCall := map[string]bool{}
	for _, c := range before.answered {
		hadCall[c.ID] = c.ID != ""
	}
	var out []rollout.Message
	for i, m := range messages {
		call, hasCall := now.answered[i]
		switch {
		case hasCall && m.Name == "" && !slices.ContainsFunc(old, func(other rollout.Message) bool { return content.Same(m, other) }):
			m.ToolCallID = cmp.Or(m.ToolCallID, call.ID)
			m.Name = call.Name
		case hasCall || m.Role != rollout.RoleTool || !hadCall[m.ToolCallID]:
		case i > 0 && messages[i-1].Role == rollout.RoleAssistant && messages[i-1].Sampled == nil:
			// The manager has written or edited that reply, so it surely wants the model to read this result.
			return nil, fmt.Errorf("message %d is the result of a call that the message before it does not have: keep the call, or give the result the role user", i)
		default:
			continue
		}
		out = append(out, m)
	}
	if out == nil {
		return nil, errors.New("the conversation has only results without their calls: begin it with c.seed")
	}
	return out, nil
}
