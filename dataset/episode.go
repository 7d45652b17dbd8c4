package dataset

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"focus/rollout"
)

// EpisodePiece is a part of the episode of a rollout whose context was rewritten. Read it with [Sample.Episode].
type EpisodePiece struct {
	// Message is set for a message that no row has in its place, such as the last tool result before a summary. It is a
	// list of one message, in the form of the column `messages`.
	Message json.RawMessage `json:"message,omitempty"`
	// If Message is empty, the piece stands for the messages from Start to before End of the row numbered Row in the
	// same rollout.
	Row   int32 `json:"row,omitempty"`
	Start int   `json:"start,omitempty"`
	End   int   `json:"end,omitempty"`
}

// noteEpisode stores the episode in the last row if a context manager has rewritten the conversation.
// Otherwise the messages of that row are the episode.
func noteEpisode(rows []builtRow, end *rollout.State) error {
	if end.Rewrites.Len() == 0 || len(rows) == 0 {
		return nil
	}
	rowOf := map[*rollout.Turn]builtRow{}
	for _, row := range rows {
		for _, t := range row.turns {
			rowOf[t] = row
		}
	}
	var pieces []EpisodePiece
	episode := end.Episode().Main()
	news := episode.Prompt
	for _, reply := range episode.Replies {
		if reply.Turns[0].Kind() == rollout.SubAgentAction {
			continue // the main agent has seen neither the reply of a sub-agent nor its results
		}
		// The new messages before a reply mostly stand right before it in its row, so they can be stored as references.
		// A reply that was given and not sampled has no row.
		news = slices.Concat(news, reply.Before, []rollout.Message{reply.Message})
		t := reply.Turns[len(reply.Turns)-1]
		row := rowOf[t]
		shown := row.taskMessages(end)
		covers := t.Covers
		if t.Conversation != nil {
			covers = shownIn(t.Conversation).Len()
		}
		for i, m := range news {
			at := covers - len(news) + i
			if at >= 0 && at < shown.Len() && reflect.DeepEqual(shown.At(at), m) {
				pieces = appendQuote(pieces, row.Row, at)
				continue
			}
			text, err := encodeMessages(news[i : i+1])
			if err != nil {
				return err
			}
			pieces = append(pieces, EpisodePiece{Message: text})
		}
		news = reply.Observations
	}
	rows[len(rows)-1].volatile().Episode = pieces
	return nil
}

// taskMessages returns the messages in a row's column `messages`.
func (r builtRow) taskMessages(end *rollout.State) (none rollout.List[rollout.Message]) {
	if r.Sample == nil || r.Messages == nil {
		return none
	}
	last := r.turns[len(r.turnsOfMessages())-1]
	if last.Conversation != nil {
		return shownIn(last.Conversation)
	}
	all, _ := end.Conversation(last.ContextVersion)
	return all.Truncate(last.Covers)
}

func appendQuote(pieces []EpisodePiece, row int32, at int) []EpisodePiece {
	if n := len(pieces) - 1; n >= 0 && pieces[n].Message == nil && pieces[n].Row == row && pieces[n].End == at {
		pieces[n].End++
		return pieces
	}
	return append(pieces, EpisodePiece{Row: row, Start: at, End: at + 1})
}

// Episode returns all messages of a rollout up to its last reply, as if no context manager had rewritten them. They
// have the form of the column `messages`. s is the last row, and rows are all rows of its rollout. It returns nil if no
// manager has rewritten anything, and for a run of a release before 0.5.0. It has no messages of sub-agents.
func (s *Sample) Episode(rows []*Sample) (messages json.RawMessage, err error) {
	if s.Info.Volatile == nil || s.Info.Volatile.Episode == nil {
		return messages, nil
	}
	var all []rollout.Message
	for _, piece := range s.Info.Volatile.Episode {
		list, err := piece.messages(rows)
		if err != nil {
			return nil, fmt.Errorf("read info.volatile.episode of rollout %s: %w", s.RolloutID, err)
		}
		all = append(all, list...)
	}
	return encodeMessages(all)
}

func (p EpisodePiece) messages(rows []*Sample) ([]rollout.Message, error) {
	if p.Message != nil {
		return decodeMessages(p.Message)
	}
	at := slices.IndexFunc(rows, func(s *Sample) bool { return s.Row == p.Row })
	if at < 0 {
		return nil, fmt.Errorf("it has no row %d", p.Row)
	}
	list, err := decodeMessages(rows[at].Messages)
	if err != nil {
		return nil, err
	}
	if p.Start < 0 || p.End < p.Start || p.End > len(list) {
		return nil, fmt.Errorf("row %d has no messages from %d to %d", p.Row, p.Start, p.End)
	}
	return list[p.Start:p.End], nil
}
