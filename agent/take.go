package agent

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"

	contexts "focus/context"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// Request asks for one turn. The player decides what the prompt is.
type Request struct {
	// Place names the request within its branch. The seed comes from it, so no other request may have it.
	Place  string
	Prompt policy.Prompt
	Tools  []rollout.ToolSchema
	// Before walks the earlier turns of the conversation, from the newest.
	Before iter.Seq[*rollout.Turn]
	// Spent is how much of MaxRolloutTokens is used.
	Spent int
	// MaxTokens lowers the limit of the reply, unless it is 0.
	MaxTokens int
	// Stop has strings that end the reply, except in its reasoning.
	Stop []string
	// KeepStop leaves the stop string in the text of the reply. The ids of the turn always have it.
	KeepStop bool
	// KeepBlanks asks for [Taken.AsSampled].
	KeepBlanks bool

	// begun has the earlier segments of the reply, and ending says that it is the final answer.
	begun  *rollout.Message
	ending contexts.Ending
	// inChunks counts the ids of the earlier chunks of the reply, where each is a step and a limit needs them.
	inChunks int
	// segments is set if the agent's loop cuts the reply. open is then the segment before this one, or nil.
	segments *contexts.Segmentation
	open     *rollout.Turn
	// shown is what the prompt has in the place of begun after a rewrite inside the reply, and else nil.
	shown *rollout.Message
}

// Taken is a turn with its reply as the parser has read it.
type Taken struct {
	Turn *rollout.Turn
	parser.Parsed
	// AsSampled is the content with its blanks, if the request asks for it; see [parser.Reply.KeepBlanks].
	AsSampled string
	// Stop is the stop string that ended the reply. The turn has the ids up to the one that completes it, and
	// Dropped counts the others. Rest is empty, unless release 0.3.0 has recorded the turn without its stop
	// string: then it is the text between the last id and that string.
	Stop, Rest string
	Dropped    int
	// PictureToken says that the model has sampled one of [policy.Abilities].PictureIDs. The turn ends before that id.
	// The player must end the rollout with [rollout.StopPictureToken].
	PictureToken bool

	// shown is what the context has of the reply after a rewrite inside it, and else nil.
	shown *rollout.Message
}

// ErrNoTokens says that a rollout has sampled all tokens that it may.
var ErrNoTokens = errors.New("the rollout has no tokens left")

// Take takes one turn of an expansion, as the agent's own loop does: it derives the seed, applies the limits,
// asks the log of replies or the policy, and parses the reply. It is for players that have their own loop.
// The error is [policy.ErrContextFull] if the prompt leaves no tokens of the window or of MaxResponseTokens for a reply.
func (a *Agent) Take(ctx context.Context, e *Expansion, r *Request) (*Taken, error) {
	a, err := a.ForTask(&e.Task)
	if err != nil {
		return nil, err
	}
	return a.playing(e).take(ctx, &e.Task, e.Branch, r)
}

func (a *Agent) take(ctx context.Context, task *rollout.Task, branch string, r *Request) (*Taken, error) {
	sp := a.cfg.Sampling
	sp.MaxTokens = a.Room(r.Spent)
	sp.StopIDs = a.can.StopIDs
	sp.StopStrings = r.Stop
	sp.MaxRepeated = a.cfg.MaxRepeatedTokens
	if r.MaxTokens > 0 {
		sp.MaxTokens = min(sp.MaxTokens, r.MaxTokens)
	}
	if limit := a.cfg.MaxReplyTokens; limit > 0 {
		sp.MaxTokens = min(sp.MaxTokens, limit-r.inChunks)
	}
	if sp.MaxTokens < 1 {
		return nil, ErrNoTokens
	}
	if a.cfg.MaxResponseTokens > 0 {
		room := a.responseRoom(r)
		if room < 1 {
			return nil, errResponseFull
		}
		sp.MaxTokens = min(sp.MaxTokens, room)
	}
	if err := checkPictureCount(r.Prompt.Tokens); err != nil {
		return nil, err
	}
	// The seed depends only on which request this is, and not on the order of requests. So a resumed
	// run asks the same, and finds the reply in its log. The tag keeps the seeds of folds and task turns apart.
	sp.Seed = rollout.DeriveSeed(strconv.FormatInt(a.cfg.Seed, 10), string(task.Key()), branch, r.Place, string(a.cfg.tag))
	if r.segments != nil {
		return a.takeSegment(ctx, task, branch, r, sp)
	}
	t, hit, err := a.generate(ctx, task, branch, r, sp)
	if err != nil {
		return nil, err
	}
	return a.parse(r, t, hit), nil
}

// Room returns how many ids the next reply may have, if the rollout has sampled spent ids so far.
func (a *Agent) Room(spent int) int {
	if budget := a.cfg.MaxRolloutTokens; budget > 0 {
		return min(a.cfg.MaxTokens, budget-a.cfg.spent-spent)
	}
	return a.cfg.MaxTokens
}

// parse parses a reply. A segment is parsed together with the segments before it.
func (a *Agent) parse(r *Request, t *rollout.Turn, hit stopHit) *Taken {
	p := &r.Prompt
	ids := t.Sampled()
	text, ends := a.can.Decode(ids)
	reply := parser.Reply{Tokens: ids, Text: text, Ends: ends, Finish: t.Finish, Matched: t.Matched, Tools: r.Tools}

	// The environment gets a reply that is cut at its limit, as it does without segments.
	atLimit := t.Looped || a.cfg.MaxReplyTokens > 0 && r.inChunks+len(ids) >= a.cfg.MaxReplyTokens

	// start is where the reply begins. That is inside the prompt if the prompt ends with earlier segments or a prefill.
	start := p.Tokens.Len()
	if r.begun != nil && (atLimit || a.parsesWithEarlierSegments(t)) {
		begun := r.begun.Whole().Sampled
		a.decodeAfter(begun, &reply)
		start -= len(begun)
	}
	var prefill []rollout.TokenID
	if p.Prefill > 0 {
		// A prefill can open a tool call that the sampled ids only close, so the parser must read both.
		prefill = p.Tokens.From(start - p.Prefill)
		reply.Before, _ = a.can.Decode(prefill)
		start -= len(prefill)
	}
	// If the prompt ends with "<think>", the reply begins as reasoning although it has no opening tag.
	sent := a.tail(p.Tokens.Truncate(start))
	reply.Thinking = parser.Thinks(a.cfg.Parser, sent)

	out := &Taken{Turn: t, Stop: hit.stop, Dropped: hit.dropped, PictureToken: a.endsAtPictureToken(t)}
	r.cutText(&reply, hit)
	out.Parsed = a.cfg.Parser.Parse(reply)
	if r.KeepBlanks {
		withBlanks := reply
		withBlanks.KeepBlanks = true
		out.AsSampled = a.cfg.Parser.Parse(withBlanks).Message.Content
	}
	if prefill != nil {
		// Later prompts need the whole reply. The turn keeps only the sampled ids, so the prefill is not trained.
		out.Message.Sampled = slices.Concat(prefill, t.Sampled())
		if out.Action.Kind() == rollout.ActionTokenChunk {
			out.Message.Content = reply.Before + out.Message.Content
		}
	}
	// A reward reads the answer, not the last segment. So the last segment carries the whole reply,
	// split into reasoning and answer.
	chunk, isSegment := out.Action.(rollout.TokenChunk)
	endsReply := chunk.Final || atLimit || bool(r.ending)
	if isSegment && endsReply && a.answers != nil {
		out.Action = a.finalChunk(chunk.Tokens, reply, sent)
	}
	t.Status = out.Status
	t.Attempts = out.Attempts
	return out
}

// decodeAfter sets the texts of a segment and of the ids before it. They are decoded together, because a segment can
// end inside a character, and each half of it alone would become U+FFFD.
func (a *Agent) decodeAfter(before []rollout.TokenID, reply *parser.Reply) {
	text, ends := a.can.Decode(slices.Concat(before, reply.Tokens))
	at := endOf(ends, len(before))
	reply.Before = text[:at]
	reply.Text = text[at:]
	reply.Ends = ends[len(before):]
	for i := range reply.Ends {
		reply.Ends[i] -= at
	}
}

// parsesWithEarlierSegments reports whether the parser needs the earlier segments of the reply that t continues.
// A parser of chunks needs them only at the end of the reply.
func (a *Agent) parsesWithEarlierSegments(t *rollout.Turn) bool {
	return t.Finish == rollout.FinishStop || !slices.Contains(a.cfg.Parser.Abilities().Kinds, rollout.ActionTokenChunk)
}
