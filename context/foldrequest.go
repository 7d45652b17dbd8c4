package contexts

import (
	"context"
	"slices"

	"focus/context/internal/summary"
	"focus/internal/content"
	"focus/policy"
	"focus/rollout"
)

// shortestRecord is the size in bytes below which the transcript in a request for notes is not shortened any more.
const shortestRecord = 64

// foldRequest is the first request of a fold that quotes the conversation as a transcript, in a
// conversation of its own.
type foldRequest struct {
	agent Agent
	// record is the transcript of the conversation in parts, with a label in place of each picture.
	record []string
	// pictures are the pictures of the conversation, which the request shows before the transcript.
	pictures []content.Labelled
	// system is the system message of the request. user returns the text of the user message for a transcript.
	system string
	user   func(record string) string
	tools  []rollout.ToolSchema
	// replies is the most tokens that the fold is expected to sample.
	replies int
	// shortened says that a part of the transcript or some pictures were left out, so that the request
	// fits the context length.
	shortened bool
}

func (r foldRequest) messages(pictures []content.Labelled, record string) []rollout.Message {
	return []rollout.Message{rollout.System(r.system), content.Showing(pictures, r.user(record))}
}

// mostlyPictures reports whether the pictures of the request take more tokens than its transcript.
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

// retell asks for notes in a conversation of its own, which quotes a transcript. The transcript is shortened until the
// context has room for the replies, and again whenever the server refuses the request as too long. Pictures are left
// out whole, the oldest first, and their labels stay.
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
			// The server has refused the request, so the context length is unknown, or smaller than the policy says.
			// Nothing tells by how much, so half is kept.
			keep = 0.5
		}
		r.shortened = true
		if size <= shortestRecord || r.mostlyPictures(text) {
			n := len(r.pictures)
			r.pictures = r.pictures[max(1, n-int(float64(n)*keep)):]
			continue
		}
		// The share to keep was computed in tokens, but the size is in bytes. Cutting 3 % more leaves a margin.
		size = max(shortestRecord, int(float64(size)*keep*0.97))
		text = summary.Shorten(r.record, size)
	}
}

// shareThatFits returns which share of the transcript fits the context length. The replies get at most a
// quarter of what the instructions leave free. A request that cannot be rendered counts as fitting, and
// its fold reports the error.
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
	// With 4,000 free tokens and replies of up to 2,000, the transcript keeps 3,000 tokens and not only 2,000.
	return float64(free-min(r.replies, free/4)) / float64(max(1, used))
}

// render returns the request for notes about a transcript, with its prompt already rendered.
func (r foldRequest) render(record string) rendered {
	first := rendered{messages: r.messages(r.pictures, record), tools: r.tools}
	first.prompt, first.err = r.agent.Policy().Prepare(first.messages, first.tools)
	return first
}

// rendered is an [AppendOnly] manager whose first prompt is rendered already. So the transcript, which is about as long
// as the context, is tokenized only once.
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

// isOf reports whether the rendered prompt shows exactly these messages and tools. The agent that plays
// the fold can add its own.
func (m rendered) isOf(messages []rollout.Message, tools []rollout.ToolSchema) bool {
	return slices.EqualFunc(messages, m.messages, content.Same) && slices.EqualFunc(tools, m.tools, content.SameTool)
}
