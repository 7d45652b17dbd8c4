package agent

import (
	"context"
	"errors"
	"slices"

	contexts "focus/context"
	"focus/internal/replytext"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// This file samples a reply in several requests. Only the log shows that: the parser, the context manager and
// the environment get the reply when it is whole, and the limits count whole replies.

// segmentation returns where the agent cuts replies. It returns nil if it does not, or if each chunk is an action
// and a step of its own, as the manager or the parser may ask for.
func (a *Agent) segmentation() *contexts.Segmentation {
	cut, ok := contexts.SegmentationOf(a.cfg.Context)
	readsCalls := parser.Unnamed(a.cfg.Parser) && a.hasTools()
	if !ok || SegmentsAreSteps(a.cfg.Context, a.cfg.Parser) && !readsCalls {
		return nil
	}
	return &cut
}

// SegmentsAreSteps reports whether each segment of a reply is a step in a rollout without tools.
// [Config].MaxTokens then limits only the segment. p can be nil.
func SegmentsAreSteps(m contexts.Manager, p parser.Parser) bool {
	cut, ok := contexts.SegmentationOf(m)
	if !ok || len(cut.Stop) > 0 {
		return false
	}
	if parser.Unnamed(p) {
		own, ok := m.(contexts.Defaulter)
		return ok && own.Defaults().Action == rollout.ActionTokenChunk
	}
	_, isList := m.(*contexts.List)
	return readsChunks(p) && !isList
}

func readsChunks(p parser.Parser) bool {
	return slices.Contains(p.Abilities().Kinds, rollout.ActionTokenChunk)
}

// fillSegmentLimits sets the size of a segment, and the limit of a whole reply.
func (a *Agent) fillSegmentLimits() {
	c := &a.cfg
	if a.segments.Tokens == 0 {
		// A cut reply is continued, so the agent's limit is that of a segment.
		a.segments.Tokens = c.MaxTokens
		c.MaxTokens = 0
	}
	if a.segments.Tokens == 0 {
		a.segments.Tokens = DefaultMaxTokens
	}
	if c.MaxTokens == 0 {
		// A reply is as long as it could be if each segment were a step. So adding a tool does not cut it.
		c.MaxTokens = max(DefaultMaxTokens, min(c.MaxSteps, maxDefaultReply/a.segments.Tokens+1)*a.segments.Tokens)
	}
}

// maxDefaultReply is longer than any window. It keeps a product of two limits from overflowing.
const maxDefaultReply = 1 << 24

// MaxReplyTokens returns the most ids of a whole reply. It is 0 where each chunk is a step, so that MaxSteps limits the reply too.
func (a *Agent) MaxReplyTokens() int {
	if a.action == rollout.ActionTokenChunk {
		return 0
	}
	return a.cfg.MaxTokens
}

// openSegment returns the last turn of the task if its reply goes on, and else nil.
//
//go:noinline
func (a *Agent) openSegment(s *rollout.State) *rollout.Turn {
	if a.segments == nil {
		return nil
	}
	for t := range s.Backward() {
		if t.LeavesReplyOpen() {
			return t
		}
		if t.Tag == a.cfg.tag {
			break
		}
	}
	return nil
}

// promptAfter returns the prompt of the segment after open.
func promptAfter(open *rollout.Turn) policy.Prompt {
	return policy.Prompt{Tokens: open.Context, Covers: open.Covers, Exact: true}
}

// sampledUpTo counts the sampled ids of a reply up to the end of a segment, which may be nil.
func sampledUpTo(open *rollout.Turn) int {
	if open == nil {
		return 0
	}
	return open.Begun + open.Context.Len() - open.PrefixLen
}

// limitsWholeReplies reports whether a limit reaches across the chunks of a reply, also where each is a step.
func (a *Agent) limitsWholeReplies() bool {
	return a.cfg.MaxReplyTokens > 0 || a.cfg.MaxRepeatedTokens > 0
}

// sampledInChunks counts the sampled ids of the open reply, where each chunk is a step.
func sampledInChunks(s *rollout.State) (n int) {
	for t := range s.Backward() {
		if !t.LeavesReplyOpen() {
			break
		}
		n += t.Context.Len() - t.PrefixLen
	}
	return n
}

// firstPrompt returns the prompt with which the reply of a segment began.
func firstPrompt(open *rollout.Turn) policy.Prompt {
	open = open.Unbroken()
	return policy.Prompt{
		Tokens:  open.Context.Truncate(open.PrefixLen - open.Begun),
		Covers:  open.Covers - 1,
		Prefill: len(open.Reply.Whole().Sampled) - sampledUpTo(open),
	}
}

// continueReply samples the segment after open, or compacts the context instead.
func (a *Agent) continueReply(ctx context.Context, s *rollout.State, open *rollout.Turn, ending contexts.Ending) error {
	p, err := a.promptInReply(s, open)
	if err != nil {
		return err
	}
	if err := a.compactInReply(ctx, s, &p); !errors.Is(err, contexts.ErrDeclined) {
		return err
	}
	err = a.decide(ctx, s, p, ending)
	if !errors.Is(err, policy.ErrContextFull) {
		return err
	}
	if s.Last() != open || s.ContextVersion != open.ContextVersion {
		return a.endContextFull(ctx, s, err) // a turn without ids would be a row of its own
	}
	// The window is unknown, and ends right here. Without segments, the environment would get the cut reply. Other
	// branches share the last turn, so a turn without ids carries it.
	t := rollout.NewTurn(p.Tokens, rollout.Completion{Logprobs: open.Logprobs[:0], LogprobMode: open.LogprobMode, Finish: rollout.FinishLength, Matched: -1, Exact: true})
	t.Sampling = open.Sampling
	t.Anchor = open.Anchor[:0]
	r := a.request(s, &p, ending)
	r.placeInReply(t)
	if len(open.Arrays) > 0 {
		t.Earlier = open
	}
	return a.apply(ctx, s, p, a.parseWhole(r, t, stopHit{}), ending)
}

// takeSegment samples one segment. sp has the limit of the rest of the reply.
func (a *Agent) takeSegment(ctx context.Context, task *rollout.Task, branch string, r *Request, sp rollout.SamplingParams) (*Taken, error) {
	rest := sp.MaxTokens
	// A segment that can reach the end of the window keeps the larger limit. So the turn shows which of them has cut the reply.
	if a.hasRoomAfter(r.Prompt.Tokens.Len() + r.segments.Tokens) {
		sp.MaxTokens = min(rest, r.segments.Tokens)
	}
	sp.StopStrings = slices.Concat(r.Stop, r.segments.Stop)
	t, hit, err := a.generate(ctx, task, branch, r, sp)
	if err != nil {
		return nil, err
	}
	r.placeInReply(t)
	n := len(t.Sampled())
	atBorder := hit.endsSegment || t.Finish == rollout.FinishLength && n >= sp.MaxTokens
	if !atBorder || t.Looped || n >= rest || !a.hasRoomAfter(t.Context.Len()) {
		return a.parseWhole(r, t, hit), nil
	}
	ids := t.Context.From(t.PrefixLen - r.Prompt.Prefill)
	text, _ := a.can.Decode(ids)
	t.Status = rollout.ParseNone
	return &Taken{Turn: t, Dropped: hit.dropped, Parsed: parser.Parsed{
		Message: rollout.Message{Role: rollout.RoleAssistant, Content: text, Sampled: ids},
		Action:  rollout.TokenChunk{Tokens: t.Sampled(), Reply: text},
	}}, nil
}

func (a *Agent) hasRoomAfter(tokens int) bool { return a.can.Window == 0 || tokens < a.can.Window }

// parseWhole parses the reply that ends with t as if one request had sampled it.
func (a *Agent) parseWhole(r *Request, t *rollout.Turn, hit stopHit) *Taken {
	if r.open == nil {
		return a.parse(r, t, hit)
	}
	first := *r
	first.Prompt = firstPrompt(r.open)
	first.begun = nil
	whole := *t.Unbroken()
	whole.PrefixLen -= t.Begun
	taken := a.parse(&first, &whole, hit)
	taken.Turn = t
	if r.shown != nil {
		taken.shown = a.parseShown(r, taken, hit)
	}
	t.Status = whole.Status
	// A span counts within the ids of its turn, so it has only the part of a call that this segment has.
	for _, attempt := range whole.Attempts {
		attempt.Span = rollout.Span{Start: max(0, attempt.Span.Start-t.Begun), End: max(0, attempt.Span.End-t.Begun)}
		t.Attempts = append(t.Attempts, attempt)
	}
	return taken
}

// appendSegment appends a turn whose reply goes on.
//
//go:noinline
func (a *Agent) appendSegment(s *rollout.State, taken *Taken) {
	t := taken.Turn
	t.Before = s.Appended()
	t.Reply = new(taken.Message)
	shown := taken.Message
	if open := a.openSegment(s); open != nil {
		last := s.Messages.Len() - 1
		t.Reply.Earlier = open.Reply
		shown.Earlier = open.Reply
		if t.UnbrokenPrompt != nil {
			shown.Earlier = new(s.Messages.At(last))
		}
		s.Messages = s.Messages.Truncate(last)
	}
	s.Messages = s.Messages.Append(shown)
	t.Transition = &rollout.Transition{Action: taken.Action, ByManager: true}
	t.ContextVersion = s.ContextVersion
	t.Covers = s.Messages.Len()
	*s = s.WithTurn(t)
	s.FreeSteps++
	countDropped(s, taken.Dropped)
}

// segmentEnd returns where in the text of a reply the first of stops ends that lies behind the offset seen, or -1.
// Two matches never overlap, so "\n\n\n" is one blank line also if it comes in three ids.
func segmentEnd(text string, seen int, stops []string) int {
	at := 0
	for at <= seen {
		stop, end := replytext.FirstStop(text[at:], 0, stops)
		if stop == "" {
			return -1
		}
		at += end
	}
	return at
}

// requestsFor returns the most requests in which this many replies sample this many ids.
func (a *Agent) requestsFor(replies, tokens int) int {
	switch {
	case a.segments == nil:
		return replies
	case len(a.segments.Stop) > 0:
		return tokens // each id can end a segment
	}
	return replies + tokens/a.segments.Tokens
}

// requestTokens returns the most ids of one request.
func (a *Agent) requestTokens() int {
	if a.segments == nil {
		return a.cfg.MaxTokens
	}
	return min(a.cfg.MaxTokens, a.segments.Tokens)
}
