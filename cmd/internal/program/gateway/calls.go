package gateway

import (
	"slices"
	"strings"

	"focus/agent"
	"focus/internal/turn/callid"
	"focus/internal/turn/content"
	"focus/parser"
	"focus/rollout"
)

// limitCalls changes a new reply so that it has no tool call that its request forbids.
func (m *Model) limitCalls(t *turn, taken *agent.Taken) {
	shape := &t.req.Shape
	// A lenient parser can skip a malformed call, so the first call need not be the first attempt.
	first := slices.IndexFunc(taken.Attempts, func(a rollout.Attempt) bool { return a.Status == rollout.ParseOK })
	if shape.OneCall && first >= 0 && first+1 < len(taken.Attempts) {
		m.endAtCall(t, taken, first)
	}
	if slices.ContainsFunc(taken.Message.ToolCalls, func(c rollout.ToolCall) bool { return !shape.Allows(c.Name) }) {
		m.turnCallsIntoText(t, taken)
	}
}

// endAtCall cuts a reply behind its first valid tool call, which is attempt i. The program never sees the later tokens,
// so they have not earned its reward, and are not trained.
func (m *Model) endAtCall(t *turn, taken *agent.Taken, i int) {
	first := taken.Attempts[i]
	turn := taken.Turn
	// If the prefill holds the whole call, no sampled token would be left. One is kept, because a turn cannot be empty.
	kept := max(1, first.Span.End)
	taken.Dropped += len(turn.Sampled()) - kept
	taken.Stop = ""
	turn.Context = turn.Context.Truncate(turn.PrefixLen + kept)
	turn.Finish = rollout.FinishStop
	turn.Matched = -1
	turn.Logprobs = turn.Logprobs[:min(kept, len(turn.Logprobs))]
	turn.Anchor = turn.Anchor[:min(kept, len(turn.Anchor))]
	turn.Versions = content.FirstVersions(turn.Versions, kept)
	turn.Arrays = content.FirstArrays(turn.Arrays, turn.Context.Len())
	turn.Status = rollout.ParseOK
	turn.Attempts = taken.Attempts[:i+1]

	taken.Status = turn.Status
	taken.Attempts = turn.Attempts
	// With exact tokens, text can follow the call, and must go too. The tokens that stand for a chat API's reply have
	// all text before the calls.
	if m.abilities.ExactTokens {
		reply := m.truncatedReply(t, turn, kept)
		taken.Message.Content = parser.ContentBefore(m.reader, reply)
		reply.KeepBlanks = true
		taken.AsSampled = parser.ContentBefore(m.reader, reply)
	}
	taken.Message.ToolCalls = []rollout.ToolCall{first.Call}
	taken.Message.Sampled = turn.Context.From(t.replyStart())
	taken.Action = rollout.Calls{Calls: taken.Message.ToolCalls, Content: taken.Message.Content}
}

// turnCallsIntoText changes a reply with a forbidden tool call into plain text. The program gets a reply with a
// malformed call in the same form.
func (m *Model) turnCallsIntoText(t *turn, taken *agent.Taken) {
	text, _ := m.textOf(taken.Turn, t.replyStart())
	text = t.beforeStop(text, taken.Stop)
	if closing := m.reasoning().Close; closing != "" && strings.Contains(text, closing) {
		_, text, _ = strings.Cut(text, closing)
		text = strings.TrimLeft(text, "\r\n")
	}
	taken.AsSampled = text
	taken.Message.Content = content.Tidy(text)
	taken.Message.ToolCalls = nil
	taken.Action = rollout.Text{Content: taken.Message.Content}
	taken.Status = rollout.ParseMalformed
	for i, a := range taken.Attempts {
		if a.Status == rollout.ParseOK && !t.req.Shape.Allows(a.Call.Name) {
			taken.Attempts[i] = rollout.Attempt{Status: taken.Status, Span: a.Span, Reason: "tool_choice does not allow this call"}
		}
	}
	taken.Turn.Status = taken.Status
	taken.Turn.Attempts = taken.Attempts
}

// idsDiffer reports whether the token ids of a turn fail to form a complete reply with just what the program got, as
// after a cut behind the first call. The next prompt is then rendered from the messages.
func (m *Model) idsDiffer(t *turn) bool {
	shape := &t.req.Shape
	wasCut := shape.OneCall && t.hasCalls() && t.Turn.Matched < 0
	if !m.abilities.ExactTokens {
		// With a chat API, the tokens of a cut reply lack their end, and a forbidden call would have no result, which
		// the API refuses.
		return wasCut || t.Status == rollout.ParseMalformed && (shape.Calls != "" || shape.Allowed != nil)
	}
	// Some formats close their list of calls with a marker, which a reply that ends at its first call lacks.
	return wasCut && len(m.reader.Parse(m.truncatedReply(t, t.Turn, len(t.Turn.Sampled()))).Message.ToolCalls) != 1
}

// truncatedReply returns the input for the parser as if the model had stopped after n sampled tokens. The text begins
// with the opening of the reply, such as a prefill.
func (m *Model) truncatedReply(t *turn, turn *rollout.Turn, n int) parser.Reply {
	start := t.replyStart()
	text, _ := m.abilities.Decode(turn.Context.Truncate(turn.PrefixLen + n).From(start))
	end, _ := m.abilities.Decode(turn.Context.From(turn.Context.Len() - boolToInt(turn.Matched >= 0)))
	reply := parser.Finished(text, end)
	reply.Tools = t.req.Tools
	promptTail, _ := m.abilities.Decode(turn.Context.Truncate(start).From(max(0, start-parser.PromptTail)))
	reply.Thinking = parser.Thinks(m.reader, promptTail)
	reply.Prompt = promptTail
	return reply
}

// numberCalls gives the tool calls of a new reply call ids that its agent has not used yet. The calls of other agents
// do not count, because the order of their turns depends on timing.
func (m *Model) numberCalls(t *turn) {
	if !m.uniqueCallIDs || t.isReplayed() || len(t.Message.ToolCalls) == 0 {
		return
	}
	var ids callid.Counter
	for message := range t.lastMessage.modelHistory.Backward() {
		ids.Skip(message.ToolCalls)
	}
	for earlier := t.predecessor; earlier != nil; earlier = earlier.predecessor {
		if earlier.hasReply() {
			ids.Skip(earlier.Message.ToolCalls)
		}
	}
	ids.Number(&t.Message, &t.Action)
}
