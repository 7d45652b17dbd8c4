package dataset

import (
	"slices"

	"focus/rollout"
)

// ReplyPositions returns, for each of [Info].Turns, the index of its reply in the row's [Sample.Conversation], or −1.
// The segments of a reply have the same position. All other messages of the assistant are context in this row. The
// turns of a fold in place have −1, except in the result of [Sample.WithFoldMessages].
func (s *Sample) ReplyPositions(conversation []rollout.Message) []int {
	positions := slices.Repeat([]int{-1}, len(s.Info.Turns))
	turns := s.turnsOfMessages()
	if v := s.Info.Volatile; v != nil && (len(v.Replies) == len(turns) || len(v.Replies) == len(positions)) && allReplies(v.Replies, conversation) {
		copy(positions, v.Replies)
		return positions
	}
	copy(positions, lastReplies(turns, conversation))
	return positions
}

// turnsOfMessages returns the turns that the row's column `messages` shows: all its turns, except a fold that follows
// task turns in the same row.
func (s *Sample) turnsOfMessages() []TurnInfo {
	if at := slices.IndexFunc(s.Info.Turns, func(t TurnInfo) bool { return t.Fold != nil }); at > 0 {
		return s.Info.Turns[:at]
	}
	return s.Info.Turns
}

// lastReplies returns the index in a conversation of each turn's reply. It pairs the turns with the last messages of
// the assistant, because a row only grows at its end.
func lastReplies(turns []TurnInfo, conversation []rollout.Message) []int {
	positions := make([]int, len(turns))
	at := replyBefore(conversation, len(conversation))
	for i, t := range slices.Backward(turns) {
		// The next turn continues this reply if no token stands between them, or if there is no earlier reply.
		hasGap := i+1 < len(turns) && turns[i+1].At > t.At+t.N
		if earlier := replyBefore(conversation, at); hasGap && earlier >= 0 {
			at = earlier
		}
		positions[i] = at
	}
	return positions
}

// replyBefore returns the position of the last message of the assistant before end, or −1.
func replyBefore(conversation []rollout.Message, end int) int {
	for at := end - 1; at >= 0; at-- {
		if conversation[at].Role == rollout.RoleAssistant {
			return at
		}
	}
	return -1
}

// allReplies reports whether the positions are in order, and each points to a message of the assistant.
func allReplies(positions []int, conversation []rollout.Message) bool {
	return slices.IsSorted(positions) && !slices.ContainsFunc(positions, func(at int) bool {
		return at < 0 || at >= len(conversation) || conversation[at].Role != rollout.RoleAssistant
	})
}

// noteReplies stores where each reply is in a row's messages, if a reader could not infer that. For example, an agent
// program has put its own assistant message between two replies, or the result of a search into a reply.
func (s *Sample) noteReplies(turns []*rollout.Turn, conversation []rollout.Message) {
	positions := make([]int, len(turns))
	for i, t := range turns {
		switch {
		case t.Conversation != nil && (t.Fold == nil || t.Conversation.Messages.Len() > 0):
			positions[i] = shownIn(t.Conversation).Len() - 1
		case t.Fold != nil:
			positions[i] = len(t.Fold.Messages) - 1
		default:
			positions[i] = t.Covers - 1
		}
	}
	rewritten := slices.ContainsFunc(turns[1:], func(t *rollout.Turn) bool { return t.UnbrokenPrompt != nil })
	if allReplies(positions, conversation) && (rewritten || !slices.Equal(positions, lastReplies(s.Info.Turns[:len(turns)], conversation))) {
		s.volatile().Replies = positions
	}
}

// noteSplitReplies marks the rows between which one reply is split. From the tokens alone, a reader could not tell that
// from a reply that was truncated.
func noteSplitReplies(rows []builtRow) {
	var before *builtRow
	for i, row := range rows {
		first := row.turns[0]
		if !first.IsReply() {
			continue
		}
		if before != nil {
			last := before.turns[len(before.turns)-1]
			if last.LeavesReplyOpen() && (first.UnbrokenPrompt != nil || first.PrefixLen == last.Context.Len() && first.Context.HasPrefix(last.Context)) {
				before.volatile().ReplyGoesOn = true
				row.volatile().ReplyBegun = true
			}
		}
		before = &rows[i]
	}
}

// volatile returns the part of the row's `info` that the digest leaves out, and creates it if there is none.
func (s *Sample) volatile() *VolatileInfo {
	if s.Info.Volatile == nil {
		s.Info.Volatile = &VolatileInfo{}
	}
	return s.Info.Volatile
}
