package export

import (
	"slices"

	"focus/dataset"
	"focus/rollout"
)

// turnID names a turn within its tree. Texts would not do: two replies can be equal.
type turnID struct {
	node int32
	turn int
}

// segment is a turn with its row.
type segment struct {
	dataset.TurnInfo
	row *dataset.Sample
}

func (s segment) ids() []rollout.TokenID { return s.row.TokenIDs[s.At : s.At+s.N] }

// contextVersion counts the rewrites before the turn.
func (s segment) contextVersion() int32 {
	for _, span := range slices.Backward(s.row.Spans) {
		if int(span.Start) <= s.At {
			return span.ContextVersion
		}
	}
	return 0
}

// continues reports whether s, the first turn of a row, goes on with the reply of an earlier row's last turn.
func (s segment) continues(before segment) bool {
	isOpen := before.Action == rollout.ActionTokenChunk && before.Finish == rollout.FinishLength
	isMarked := s.row.Info.Volatile != nil && s.row.Info.Volatile.ReplyBegun
	return isOpen && (isMarked || s.At == before.At+before.N || s.contextVersion() != before.contextVersion())
}

// reply is a message that a row has sampled, or has ended.
type reply struct {
	position int
	segments []segment
}

func (r reply) last() segment { return r.segments[len(r.segments)-1] }

func (r reply) id() turnID { return turnID{r.last().Node, r.last().Turn} }

// isCut reads the turn, because older runs and folds say so nowhere else.
func (r reply) isCut() bool { return r.last().Finish == rollout.FinishLength }

// wasRewritten reports whether the context was rewritten inside the reply. Its message then has only what the model
// still saw of it, and no prompt has led to the whole.
func (r reply) wasRewritten() bool {
	return r.segments[0].contextVersion() != r.last().contextVersion()
}

// wasTakenBack reports whether a manager has written something in the place of sampled ids. The message is then
// whole, but the segments do not add up to it.
func (r reply) wasTakenBack() bool {
	for i, s := range r.segments[1:] {
		before := r.segments[i]
		if s.row == before.row || s.contextVersion() != before.contextVersion() {
			continue
		}
		if !slices.Equal(s.row.TokenIDs[:s.At], before.row.TokenIDs[:before.At+before.N]) {
			return true
		}
	}
	return false
}

// sequence is a row of the run with the replies that can be targets.
type sequence struct {
	*dataset.Sample
	messages []rollout.Message
	replies  []reply
	// firstReply is the position of the first message that the row has sampled, also if that is no target.
	firstReply int
}

// readReplies returns a sequence for each row of a rollout. If a fold has come between the segments of a reply, that
// reply belongs only to the row in which it ends.
func readReplies(rows []*dataset.Sample) (all []sequence, err error) {
	all = make([]sequence, len(rows))
	var before *sequence
	for i, row := range rows {
		all[i], err = sequenceOf(row)
		if err != nil {
			return nil, err
		}
		if row.Kind != dataset.KindTask || len(all[i].replies) == 0 {
			continue
		}
		if before != nil {
			before.handOver(&all[i].replies[0])
		}
		before = &all[i]
	}
	return all, nil
}

// handOver moves the last reply of s into the next one, if that continues it.
func (s *sequence) handOver(next *reply) {
	n := len(s.replies) - 1
	if next.segments[0].continues(s.replies[n].last()) {
		next.segments = append(s.replies[n].segments, next.segments...)
		// The later row can stand for this one, which has nothing of its own from here on.
		s.messages = s.messages[:s.replies[n].position]
		s.replies = s.replies[:n]
	}
}

func sequenceOf(row *dataset.Sample) (sequence, error) {
	messages, err := row.Conversation()
	if err != nil {
		return sequence{}, err
	}
	s := sequence{Sample: row, messages: messages}
	positions := row.ReplyPositions(messages)
	if at := slices.IndexFunc(positions, func(p int) bool { return p >= 0 }); at >= 0 {
		s.firstReply = positions[at]
	}
	var segments []segment
	for i, t := range row.Info.Turns {
		segments = append(segments, segment{t, row})
		if i+1 < len(positions) && positions[i+1] == positions[i] {
			continue
		}
		if positions[i] >= 0 && (row.Kind == dataset.KindTask || isGoodNotes(t) || isOfSubAgent(row)) {
			s.replies = append(s.replies, reply{positions[i], segments})
		}
		segments = nil
	}
	return s, nil
}
