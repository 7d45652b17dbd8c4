package rollout

// CutReplies counts the truncated replies to the task. A reply is truncated if it reached the token limit or the
// context length, and no later turn continued it. The turns of folds do not count.
func (s State) CutReplies() int { return len(s.CutTurns()) }

// CutTurns returns the last turn of each reply that [State.CutReplies] counts, from the newest.
func (s State) CutTurns() (cut []*Turn) {
	var next *Turn
	for t := range s.Backward() {
		if t.Tag == TagFold && t.Reply != nil {
			// A fold between two segments does not end their reply.
			continue
		}
		// A reply that is sampled in segments of 512 tokens reaches the limit in each segment but the
		// last. It is cut only if nothing follows such a segment.
		if t.reachedLimit() && s.endsReply(t, next) {
			cut = append(cut, t)
		}
		next = t
	}
	return cut
}

func (t *Turn) reachedLimit() bool {
	return t.Finish == FinishLength && t.Tag == TagTask && t.Transition != nil && t.Unused() == ""
}

// endsReply reports whether turn t is the last segment of its reply. next is the following turn, or nil.
func (s State) endsReply(t, next *Turn) bool {
	if next != nil {
		return !next.continues(t)
	}
	// The last segment of a rollout that has not ended can still be continued.
	return !t.LeavesReplyOpen() || s.Settled != nil
}

// continues reports whether the turn goes on with the reply that the turn before has left unfinished.
func (t *Turn) continues(before *Turn) bool {
	if t.UnbrokenPrompt != nil {
		return before.LeavesReplyOpen()
	}
	return t.PrefixLen == before.Context.Len() && t.Context.HasPrefix(before.Context)
}

// isSegmentAfter reports whether the turn is a further segment of the reply in the turn before. Only the built-in agent
// loop samples segments, and only it sets [Turn].Reply.
func (t *Turn) isSegmentAfter(before *Turn) bool {
	return t.Reply != nil && before.Finish != FinishStop && t.continues(before)
}
