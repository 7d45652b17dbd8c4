package rollout

// CutReplies counts the replies to the task that reached the token limit or the end of the
// window, and that no later turn continued. Segments and the turns of folds do not count.
func (s State) CutReplies() int {
	n := 0
	var next *Turn
	for t := range s.Backward() {
		if t.reachedLimit() && (next == nil || !next.continues(t)) {
			n++
		}
		next = t
	}
	return n
}

func (t *Turn) reachedLimit() bool {
	if t.Finish != FinishLength || t.Tag != TagTask || t.Transition == nil {
		return false
	}
	_, segment := t.Transition.Action.(TokenChunk)
	return !segment
}

// continues reports whether t goes on with the reply of the turn before it.
func (t *Turn) continues(before *Turn) bool {
	return t.PrefixLen == before.Context.Len() && t.Context.HasPrefix(before.Context)
}
