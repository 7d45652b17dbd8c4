package contexts

import (
	"context"
	"focus/context/internal/summary"
	"focus/internal/content"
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
		keep := r.shareThatFits(text)
		shortest := size <= shortestRecord && len(r.pictures) == 0
		if keep >= 1 || shortest {
			end, err := q.ask(ctx, r.messages(r.pictures, text))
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
func (r foldRequest) shareThatFits(record string) float64 {
	window := r.agent.Abilities().Window
	if window <= 0 {
		return 1
	}
	full, err := r.agent.Policy().Prepare(r.messages(r.pictures, record), r.tools)
	if err != nil || full.Tokens.Len()+r.replies <= window {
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
