package contexts

import (
	"context"
	"slices"

	"focus/context/internal/summary"
	"focus/internal/turn/content"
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
	// findStaying counts the last parts and the last pictures, which stay in the conversation after the fold. It can
	// tokenize them, so it is called only before the first cut. It is nil if nothing stays, and after that call.
	findStaying func() (parts, pictures int)
	// stayingPictures counts those of the pictures that are still in the request.
	stayingPictures int
	// system is the system message of the request. user returns the text of the user message for a transcript.
	system string
	user   func(record string) string
	tools  []rollout.ToolSchema
	// replies is the most tokens that the fold is expected to sample.
	replies int
	// shortened says that a part of the transcript or some pictures were left out, so that the request
	// fits the context length, or because a tool result was too long.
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
// context has room for the replies, and again whenever the server refuses the request as too long. What stays after the
// fold is cut first. Pictures are left out whole, and their labels stay.
func (q *inquiry) retell(ctx context.Context, r *foldRequest) (rollout.State, error) {
	draft := summary.NewDraft(r.record)
	for {
		first := r.render(draft.Text())
		keep := r.shareThatFits(first)
		shortest := draft.Size() <= shortestRecord && len(r.pictures) == 0
		if keep >= 1 || shortest {
			q.prompts = first
			end, err := q.ask(ctx, first.messages)
			if err != nil || shortest || !refusedAsTooLong(end) {
				r.markIfShortened(&end)
				return end, err
			}
			// The server has refused the request, so the context length is unknown, or smaller than the policy says.
			// Nothing tells by how much, so half is kept.
			keep = 0.5
		}
		r.shorten(draft, keep)
	}
}

// shorten cuts the pictures or the transcript of the request, of which a share fits.
func (r *foldRequest) shorten(draft *summary.Draft, keep float64) {
	r.shortened = true
	if r.findStaying != nil {
		parts, pictures := r.findStaying()
		r.findStaying = nil
		draft.SetStaying(parts)
		r.stayingPictures = min(pictures, len(r.pictures))
	}
	n := len(r.pictures)
	surplus := max(1, n-int(float64(n)*keep))
	isShortest := draft.Size() <= shortestRecord
	switch {
	case r.stayingPictures > 0:
		surplus = min(surplus, r.stayingPictures)
		r.stayingPictures -= surplus
		r.pictures = r.pictures[:n-surplus]
	case isShortest, !draft.HasStayingText() && r.mostlyPictures(draft.Text()):
		r.pictures = r.pictures[surplus:] // the oldest go first
	default:
		// The share to keep was computed in tokens, but the size is in bytes. Cutting 3 % more leaves a margin.
		draft.Shrink(max(shortestRecord, int(float64(draft.Size())*keep*0.97)))
	}
}

// markIfShortened records in the first turn of a fold that its request was shortened. It changes the turn in place,
// which is safe because no rollout has it yet.
func (r *foldRequest) markIfShortened(end *rollout.State) {
	if !r.shortened {
		return
	}
	for t := range end.Turns() {
		if t.Fold != nil {
			t.Fold.Shortened = true
			return
		}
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
