package contexts

import (
	"context"
	"slices"

	"focus/context/internal/summary"
	"focus/internal/content"
	"focus/policy"
	"focus/rollout"
)

// shortestRecord is the size in bytes below which a record is not shortened any more.
const shortestRecord = 64

// foldRequest is the first request of a fold.
type foldRequest struct {
	agent Agent
	// record is the conversation as text, with labels for its pictures.
	record []string
	// pictures are shown before the record.
	pictures []content.Labelled
	// system is the first message, and user returns the text of the second for a record.
	system string
	user   func(record string) string
	tools  []rollout.ToolSchema
	// replies is the most tokens that the fold is expected to sample.
	replies int
	// shortened says that retell has left out a part of the record or of the pictures.
	shortened bool
}

func (r foldRequest) messages(pictures []content.Labelled, record string) []rollout.Message {
	return []rollout.Message{rollout.System(r.system), content.Showing(pictures, r.user(record))}
}

// mostlyPictures reports whether the pictures take more tokens than a record.
func (r foldRequest) mostlyPictures(record string) bool {
	if len(r.pictures) == 0 {
		return false
	}
	tokens, tokensOf := 0, pictureTokens(r.agent)
	for _, p := range r.pictures {
		tokens += tokensOf(p.Picture)
	}
	return tokens > summary.EstimateTokens(rollout.User(record))
}

// retell asks in a conversation of its own. The record is shortened until the window has enough
// free tokens for the replies, and again whenever the server refuses the request as too long. Pictures are
// left out whole, the oldest first, and their labels stay.
func (q *inquiry) retell(ctx context.Context, r *foldRequest) (rollout.State, error) {
	text := summary.Join(r.record)
	size := len(text)
	for {
		first := r.render(text)
		keep := r.shareThatFits(first)
		shortest := size <= shortestRecord && len(r.pictures) == 0
		if keep >= 1 || shortest {
			q.prompts = first
			end, err := q.ask(ctx, first.messages)
			if err != nil || shortest || !refusedAsTooLong(end) {
				return end, err
			}
			// The window is unknown, or smaller than the policy says. Nothing tells by how much.
			keep = 0.5
		}
		r.shortened = true
		if size <= shortestRecord || r.mostlyPictures(text) {
			n := len(r.pictures)
			r.pictures = r.pictures[max(1, n-int(float64(n)*keep)):]
			continue
		}
		// The share is one of tokens, and the size is in bytes. Cutting 3 % more leaves a margin.
		size = max(shortestRecord, int(float64(size)*keep*0.97))
		text = summary.Shorten(r.record, size)
	}
}

// shareThatFits returns which share of a record fits the window. The replies get at most a quarter of what the
// instructions leave free. A request that cannot be rendered counts as fitting: its fold reports why.
func (r foldRequest) shareThatFits(first rendered) float64 {
	window := r.agent.Abilities().Window
	full := first.prompt
	if window <= 0 || first.err != nil || full.Tokens.Len()+r.replies <= window {
		return 1
	}
	empty, err := r.agent.Policy().Prepare(r.messages(nil, ""), r.tools)
	if err != nil {
		return 1
	}
	free := max(0, window-empty.Tokens.Len())
	used := full.Tokens.Len() - empty.Tokens.Len()
	// With 4,000 free tokens and replies of up to 2,000, the record keeps 3,000 and not only 2,000.
	return float64(free-min(r.replies, free/4)) / float64(max(1, used))
}

// render returns the first request for a record.
func (r foldRequest) render(record string) rendered {
	first := rendered{messages: r.messages(r.pictures, record), tools: r.tools}
	first.prompt, first.err = r.agent.Policy().Prepare(first.messages, first.tools)
	return first
}

// rendered is [AppendOnly] with a first prompt that is rendered already. So the record, which is about as long as the
// context, is tokenized only once.
type rendered struct {
	AppendOnly
	messages []rollout.Message
	tools    []rollout.ToolSchema
	prompt   policy.Prompt
	err      error
}

func (m rendered) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if rs.Len() == 0 && m.err == nil && m.isOf(rs.Messages.From(0), tools) {
		return m.prompt, nil
	}
	return m.AppendOnly.Prepare(rs, a, tools)
}

// isOf reports whether the prompt shows exactly these messages and tools. The agent that plays the fold can add its own.
func (m rendered) isOf(messages []rollout.Message, tools []rollout.ToolSchema) bool {
	return slices.EqualFunc(messages, m.messages, content.Same) && slices.EqualFunc(tools, m.tools, content.SameTool)
}
