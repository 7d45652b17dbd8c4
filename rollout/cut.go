package rollout

// CutReplies counts the replies to the task that reached the token limit or the end of the
// window, and that no later turn continued. The turns of folds do not count.
func (s State) CutReplies() int { return len(s.CutTurns()) }

// CutTurns returns the last turn of each reply that [State.CutReplies] counts, from the newest.
func (s State) CutTurns() (cut []*Turn) {
	var next *Turn
	for t := range s.Backward() {
		if t.Tag == TagFold && t.Reply != nil {
			continue // a context manager can ask for notes between two segments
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

// endsReply reports whether a reply is over after turn t. next is the turn after it, or nil.
func (s State) endsReply(t, next *Turn) bool {
	if next != nil {
		return !next.continues(t)
	}
	// The last segment of a rollout that has not ended can still be continued.
	return !t.LeavesReplyOpen() || s.Settled != nil
}

// continues reports whether t goes on with the reply of the turn before it.
func (t *Turn) continues(before *Turn) bool {
	if t.UnbrokenPrompt != nil {
		return before.LeavesReplyOpen()
	}
	return t.PrefixLen == before.Context.Len() && t.Context.HasPrefix(before.Context)
}

// isSegmentAfter reports whether t is a further segment of the reply of before. Only the agent's loop, which
// records Reply, has segments.
func (t *Turn) isSegmentAfter(before *Turn) bool {
	return t.Reply != nil && before.Finish != FinishStop && t.continues(before)
}
