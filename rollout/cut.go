package rollout

// CutReplies counts the replies to the task that reached the token limit or the end of the
// window, and that no later turn continued. The turns of folds do not count.
func (s State) CutReplies() int {
	n := 0
	var next *Turn
	for t := range s.Backward() {
		if t.reachedLimit() && (next == nil && s.closes(t) || next != nil && !next.continues(t)) {
			n++
		}
		next = t
	}
	return n
}

func (t *Turn) reachedLimit() bool {
	return t.Finish == FinishLength && t.Tag == TagTask && t.Transition != nil && t.Unused() == ""
}

// closes reports whether the reply of the last turn is over. A segment can go on until a limit ends the rollout.
func (s State) closes(last *Turn) bool {
	chunk, segment := last.Transition.Action.(TokenChunk)
	return !segment || chunk.Final || s.Settled != nil
}

// continues reports whether t goes on with the reply of the turn before it.
func (t *Turn) continues(before *Turn) bool {
	return t.PrefixLen == before.Context.Len() && t.Context.HasPrefix(before.Context)
}
