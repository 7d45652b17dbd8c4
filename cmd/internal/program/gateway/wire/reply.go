package wire

import (
	"bytes"
	"strconv"
	"strings"

	"focus/rollout"
)

// Finish says what ended a reply.
type Finish int

const (
	// Stop means that the model ended the reply, with or without calls.
	Stop Finish = iota
	// Length means that a limit cut the reply. Its calls are not sent, because programs would run them.
	Length
	// StopString means that one of [Request.Stop] ended the reply.
	StopString
)

// Reply is one complete reply of the model, in a form that belongs to no API.
type Reply struct {
	// ID has letters and digits only, and is unique in its session.
	ID              string
	Reasoning, Text string
	// Calls are the tool calls, each with a JSON object as its arguments. A call without an id gets its [CallID].
	Calls      []rollout.ToolCall
	Finish     Finish
	StopString string

	// Echo is the text of the prompt, if [Choices.Echo] asks for it. Tokens has the tokens of Echo and Text with their
	// logprobs, if [Choices.Logprobs] asks for them.
	Echo   string
	Tokens []Token

	PromptTokens, OutputTokens int
	// ReasoningTokens counts the output tokens that are reasoning. Only the Responses API reports it.
	ReasoningTokens int
}

// idMarker marks the ids that focus makes, so that they differ from the ids that a program makes up. An id of focus has
// the form KIND_focusREPLY, and the id of a tool call KIND_focusREPLY_POSITION.
const idMarker = "focus"

// CallID returns the id for a call of a reply.
func CallID(replyID string, i int) string { return newID("call", replyID) + "_" + strconv.Itoa(i) }

// newID returns the id for a part of a reply. kind is the prefix that the API has for such a part.
func newID(kind, replyID string) string { return kind + "_" + idMarker + replyID }

// replyIDOf returns the [Reply.ID] that an id of focus contains. It returns an empty string for any other id.
func replyIDOf(id string) string {
	_, rest, _ := strings.Cut(id, "_")
	rest, found := strings.CutPrefix(rest, idMarker)
	if !found {
		return ""
	}
	replyID, _, _ := strings.Cut(rest, "_")
	return strings.Clone(replyID)
}

// Sent returns a reply as the program gets it. A program that changes nothing sends this message back.
func (r *Request) Sent(reply Reply) Message {
	// A model can sample bytes that are not UTF-8, which JSON cannot hold. They are replaced here and not while
	// writing, so that the message equals what the program sends back.
	m := Message{Message: rollout.Assistant(strings.ToValidUTF8(reply.Text, "\uFFFD")), ReplyID: reply.ID}
	if r.Thinking {
		m.Reasoning = strings.ToValidUTF8(reply.Reasoning, "\uFFFD")
	}
	// Claude Code 2.1.349 runs the calls of a reply that was cut, although the model had not finished it.
	if reply.Finish == Length {
		return m
	}
	for i, call := range reply.Calls {
		if call.ID == "" {
			call.ID = CallID(reply.ID, i)
		}
		call.Name = strings.ToValidUTF8(call.Name, "\uFFFD")
		call.Arguments = bytes.ToValidUTF8(call.Arguments, []byte("\uFFFD"))
		if len(call.Arguments) == 0 {
			call.Arguments = []byte("{}")
		}
		// The program gets only the free text of a custom tool's call, so any other arguments could not come back.
		if r.toolForms[call.Name].custom {
			call.Arguments = appendJSON(nil, object{"input", customInput(call)})
		}
		m.ToolCalls = append(m.ToolCalls, call)
	}
	return m
}
