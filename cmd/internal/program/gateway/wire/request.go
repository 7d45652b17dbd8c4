package wire

import (
	"cmp"
	"slices"

	"focus/rollout"
)

// Request is a request of any API. Its texts are valid UTF-8, and share no memory with the body.
type Request struct {
	API API
	// Model names the agent; see [Request.Name]. The reply repeats it.
	Model    string
	Messages []Message
	// Prompts stand in place of the messages in Completions.
	Prompts []Prompt
	// Tools are in the order of the request, and all have the form of plain functions. A tool in a namespace is named
	// NAMESPACE__NAME, and a tool that takes free text has the one argument "input". The reply gives each call its
	// original form again.
	Tools  []rollout.ToolSchema
	Stream bool
	// MaxTokens is 0 if the program sets no limit.
	MaxTokens int
	Stop      []string
	Choices
	Shape Shape
	// Thinking is true if the program is sent the reasoning of the reply.
	Thinking bool
	// Previous is the [Reply.ID] that previous_response_id or a thread names. If focus has not made that id, Previous
	// is the id as the program sent it. See [Request.PrependHistory].
	Previous string
	// Ignored names each field, tool and block that has no effect, once.
	Ignored []string
	// Shortening names a field that asks the API to shorten a prompt that is too long, if there is one.
	Shortening string
	// Agent and Parent are what the program calls the subagent that asks, and the one that started
	// it. The main agent has no name.
	Agent, Parent string
	// AgentHeader is the header X-Focus-Agent. See [Request.Name].
	AgentHeader string
	// Compaction is true if the program says that it asks for a summary.
	Compaction bool
	// Retry is true if the program's SDK says that it sent this request before.
	Retry          bool
	IdempotencyKey string

	// includeUsage is true if a stream of Chat ends with the usage.
	includeUsage bool
	// instructionCount is 1 if the first message is the instructions of Responses, and otherwise 0.
	instructionCount int
	// toolForms has the tools that are not plain functions, by their name in Tools.
	toolForms map[string]toolForm
	// legacyCalls is true if the tools are in the older field functions of Chat.
	legacyCalls bool
	// repeated has the fields that a response of the Responses API repeats.
	repeated repeated
	// store keeps the response to a request of Responses, with the items of its input. It may be nil.
	store *Store
	input storedInput
	// thread is set if a request of Messages creates or continues a thread. The store keeps it for the next request.
	thread *thread
}

// Message is a message in canonical form. The arguments of a call are the bytes that the program
// sent, and may be invalid JSON.
type Message struct {
	rollout.Message
	// ReplyID is the [Reply.ID] that an assistant message carries in its ids or in the signature of its reasoning. It
	// may be empty.
	ReplyID string
}

// CanBeContinued reports whether a later request can take over the history of r.
func (r *Request) CanBeContinued() bool { return r.API == Responses || r.thread != nil }

// History returns the messages that a later request takes over by previous_response_id. The
// instructions are not among them, as openai/types/responses/response_create_params.py says.
func (r *Request) History() []Message { return r.Messages[r.instructionCount:] }

// PrependHistory puts the history and the reply of the previous response before the messages.
func (r *Request) PrependHistory(earlier []Message) {
	r.Messages = slices.Concat(r.Messages[:r.instructionCount], earlier, r.History())
	orderResults(r.Messages)
}

// orderResults sorts the tool results behind each reply into the order of its calls, and gives them the names of their
// tools.
//
// Claude Code sends the results of parallel calls in the order in which they were done. Many chat templates show no
// ids, so the model would take the result of the second call for the result of the first.
func orderResults(messages []Message) {
	for i, m := range messages {
		if len(m.ToolCalls) == 0 {
			continue
		}
		end := i + 1
		for end < len(messages) && messages[end].Role == rollout.RoleTool {
			end++
		}
		orderByCalls(messages[i+1:end], m.ToolCalls)
	}
}

// orderByCalls sorts the results of one reply. Results of unknown calls come last.
func orderByCalls(results []Message, calls []rollout.ToolCall) {
	positions := make(map[string]int, len(calls))
	for i, call := range calls {
		positions[call.ID] = i
	}
	// If two calls have the same id, only the program's order says which result is which.
	if len(positions) < len(calls) {
		return
	}
	positionOf := func(result Message) int {
		if i, known := positions[result.ToolCallID]; known {
			return i
		}
		return len(calls)
	}
	slices.SortStableFunc(results, func(a, b Message) int { return cmp.Compare(positionOf(a), positionOf(b)) })
	for i, result := range results {
		if position, known := positions[result.ToolCallID]; known {
			results[i].Name = calls[position].Name
		}
	}
}

// OneSystem rewrites messages for a chat template that takes a system message only at the start. It joins the system
// messages at the start into one. A later system message becomes user text, and is joined with the user messages beside
// it.
func OneSystem(messages []rollout.Message) []rollout.Message {
	var out []rollout.Message
	lastHasSystemText := false
	for _, m := range messages {
		isSystem := m.Role == rollout.RoleSystem
		if len(out) > 0 {
			last := &out[len(out)-1]
			if isSystem && last.Role != rollout.RoleSystem {
				m.Role = rollout.RoleUser
			}
			// Two user messages that the program itself has put in a row stay two.
			followsSystemText := lastHasSystemText && m.Role == rollout.RoleUser
			if last.Role == m.Role && (isSystem || followsSystemText) {
				last.Content += "\n\n"
				*last = last.WithContentOf(m)
				lastHasSystemText = true
				continue
			}
		}
		out = append(out, m)
		lastHasSystemText = isSystem
	}
	return out
}
