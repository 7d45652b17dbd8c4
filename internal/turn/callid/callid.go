// Package callid numbers tool calls through a rollout. A parser begins each reply with call_0, but code for
// OpenAI's messages finds the result of a call by its id.
//
// Prompts do not change, because package render gives such calls ids of its own. An id of another form stays as it
// is: the model has written it, and expects it in the result.
package callid

import (
	"slices"
	"strconv"
	"strings"

	"focus/rollout"
)

const (
	prefix = "call_"
	// parserNumbers bounds the numbers that a parser gives. A larger one is a random id of a chat API.
	parserNumbers = 10_000
)

// Counter knows the first number that no call has. The zero value begins with call_0.
type Counter struct{ next int }

// After returns the counter for the next reply of a rollout. The turns have the calls that a fold has removed. The
// messages have those that the task or a context manager has written.
func After(s *rollout.State) *Counter {
	c := &Counter{}
	for t := range s.History() {
		if t.Reply != nil {
			c.Skip(t.Reply.ToolCalls)
		}
	}
	for i := range s.Seed {
		c.Skip(s.Seed[i].ToolCalls)
	}
	for m := range s.Messages.Backward() {
		c.Skip(m.ToolCalls)
	}
	return c
}

// Join moves the counter past the ids that another one knows.
func (c *Counter) Join(other Counter) { c.next = max(c.next, other.next) }

// Skip moves the counter past the ids of calls.
func (c *Counter) Skip(calls []rollout.ToolCall) {
	for i := range calls {
		if n, ok := numberOf(calls[i].ID); ok {
			c.next = max(c.next, n+1)
		}
	}
}

// Number gives the calls of a reply unused ids, in its message and in its action.
func (c *Counter) Number(message *rollout.Message, taken *rollout.Action) {
	action, ok := (*taken).(rollout.Calls)
	// A user's parser can run other calls than it shows. Then only it knows which belong together.
	if !ok || !slices.EqualFunc(action.Calls, message.ToolCalls, func(a, b rollout.ToolCall) bool { return a.ID == b.ID }) {
		return
	}
	action.Calls = slices.Clone(action.Calls)
	message.ToolCalls = slices.Clone(message.ToolCalls)
	for i := range action.Calls {
		if n, ok := numberOf(action.Calls[i].ID); ok && n < min(c.next, parserNumbers) {
			action.Calls[i].ID = prefix + strconv.Itoa(c.next)
			message.ToolCalls[i].ID = action.Calls[i].ID
		}
		c.Skip(action.Calls[i : i+1])
	}
	*taken = action
}

func numberOf(id string) (int, bool) {
	digits, ok := strings.CutPrefix(id, prefix)
	if !ok || digits == "" || len(digits) > 9 {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 31)
	return int(n), err == nil
}
