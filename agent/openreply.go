package agent

import (
	"focus/policy"
	"focus/rollout"
)

// openReply is the part of a reply that exists before the next request. Its sampled parts are earlier segments. Its
// given parts are a prefill and what managers have appended. The parser and the searches for stop strings and loops
// read all parts, together with the new ids. Only the sampled parts are trained.
type openReply struct {
	// ids has the prompt with which the reply began, followed by the whole reply so far. start is the
	// position of the reply in it.
	ids   rollout.Tokens
	start int
	// prefill counts the given ids at the beginning of the reply. sampled counts the ids that the policy
	// has sampled in it.
	prefill, sampled int
	// unrecorded counts the given ids at the end of the reply, which no turn has yet. The message of the next segment
	// begins with them.
	unrecorded int
	// last is the latest segment that the agent holds back from the environment, or nil.
	last *rollout.Turn
	// shown is the reply as the prompt shows it, after a context manager has rewritten it or written to
	// it. Otherwise it is nil.
	shown *rollout.Message
	// delivered says that the environment has already got each sampled part of the reply, as a chunk.
	delivered bool
	// shortened says that a context manager has removed ids from the end of the reply that earlier turns have recorded.
	shortened bool
}

// newReply returns a reply of which nothing is sampled yet. It has only the prompt's prefill, if there is one.
func newReply(p *policy.Prompt) openReply {
	return openReply{ids: p.Tokens, start: p.Tokens.Len() - p.Prefill, prefill: p.Prefill, unrecorded: p.Prefill}
}

// replyIn returns the beginning of the next reply in a prompt that the context manager has rendered. That is a prefill,
// or the chunks that the environment has already got.
func replyIn(p *policy.Prompt, s *rollout.State) openReply {
	if !p.Exact || p.Prefill > 0 {
		return newReply(p)
	}
	return openReply{ids: p.Tokens, start: p.Tokens.Len() - lengthOf(lastMessage(s)), sampled: sampledInReply(s), delivered: true}
}

// replyUpTo returns a reply up to the end of a segment.
func replyUpTo(last *rollout.Turn) openReply {
	whole := last.Unbroken()
	start := max(0, whole.Context.Len()-lengthOf(last.Reply))
	return openReply{ids: whole.Context, start: start, prefill: whole.PrefixLen - last.Begun - start, last: last}
}

// heldReply returns the unfinished reply whose segments the agent holds back, with what context managers have appended.
// last is its latest segment.
func heldReply(s *rollout.State, last *rollout.Turn) openReply {
	o := replyUpTo(last)
	o.sampled = sampledInReply(s)
	added := appendedAfter(s, last)
	if last.UnbrokenPrompt != nil || last.ContextVersion != s.ContextVersion || added.shown != nil {
		o.shown = shownMessage(s, last)
		o.ids = added.applyTo(o.ids)
		o.unrecorded = len(added.ids)
		o.shortened = added.cut > 0
	}
	return o
}

// soFar returns the ids of the reply. Do not write to them.
func (o *openReply) soFar() []rollout.TokenID { return o.ids.From(o.start) }

// held counts the ids of the reply after its prefill that no parser has read yet; see [rollout.Turn].Begun.
func (o *openReply) held() int {
	if o.delivered {
		return o.unrecorded
	}
	return o.ids.Len() - o.start - o.prefill
}

// firstPrompt returns the prompt of the first segment of an unfinished reply.
func (o *openReply) firstPrompt() policy.Prompt {
	return policy.Prompt{Tokens: o.ids.Truncate(o.start + o.prefill), Covers: o.last.Covers - 1, Prefill: o.prefill}
}

// isUndisturbed reports whether no context manager has acted since the latest segment of the reply.
func (o *openReply) isUndisturbed(s *rollout.State) bool {
	return s.Last() == o.last && s.ContextVersion == o.last.ContextVersion && appendedAfter(s, o.last).shown == nil
}

// sampledInReply counts the ids that the policy has sampled in all segments of the rollout's unfinished reply.
func sampledInReply(s *rollout.State) (n int) {
	for t := range s.Backward() {
		if t.Transition == nil {
			// Notes between two segments are no part of the reply.
			continue
		}
		if !t.LeavesReplyOpen() {
			break
		}
		n += t.Context.Len() - t.PrefixLen
	}
	return n
}

// lengthOf counts the ids of a message and of its earlier segments.
func lengthOf(m *rollout.Message) (n int) {
	for ; m != nil; m = m.Earlier {
		n += len(m.Sampled)
	}
	return n
}

func lastMessage(s *rollout.State) *rollout.Message { return new(s.Messages.At(s.Messages.Len() - 1)) }

// shownMessage returns an unfinished reply as the context shows it, after any changes by context managers. last is its
// latest segment.
func shownMessage(s *rollout.State, last *rollout.Turn) *rollout.Message {
	if added := appendedAfter(s, last); added.shown != nil && added.version == s.ContextVersion {
		return added.shown
	}
	return lastMessage(s)
}

func shownIDs(s *rollout.State, last *rollout.Turn) []rollout.TokenID {
	return shownMessage(s, last).Whole().Sampled
}
