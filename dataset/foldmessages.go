package dataset

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// FoldMessages is the conversation of an accepted fold. Read it with [Sample.WithFoldMessages]. The conversation is not
// in the column `messages`, because that would change the digest and store most of a rollout's text twice.
type FoldMessages struct {
	// Messages and Tools have the form of the columns `messages` and `tools`, but the content of each message is empty.
	Messages json.RawMessage `json:"messages"`
	Tools    json.RawMessage `json:"tools,omitempty"`
	// Contents has, for each message, the pieces that make up its content.
	Contents [][]FoldPiece `json:"contents"`
	// Row is the row of the same rollout whose messages are quoted.
	Row int32 `json:"row"`
	// Shared is how many messages of the quoted row come before Messages. It is set for a fold that continues the
	// task's own conversation.
	Shared int `json:"shared,omitempty"`
}

// FoldPiece is a part of the content of a fold's message: a literal Text, or the content of the message at the index
// Quote in the quoted row.
type FoldPiece struct {
	Text  string `json:"text,omitempty"`
	Quote *int   `json:"quote,omitempty"`
}

// describeFold stores the conversation of a fold in its row. Texts that the last row with messages has too are stored
// as references.
func (r *rolloutRows) describeFold(s *Sample, turns []*rollout.Turn) (err error) {
	c := turns[len(turns)-1].Fold
	stored := &FoldMessages{Row: r.describedRow}
	if s.Messages != nil {
		stored.Shared = r.sharedWith(c)
	} else {
		s.noteReplies(turns, c.Messages)
	}
	for _, pieces := range c.Contents[stored.Shared:] {
		content := make([]FoldPiece, len(pieces))
		for i, text := range pieces {
			content[i] = r.piece(text)
		}
		stored.Contents = append(stored.Contents, content)
	}
	s.volatile().Fold = stored
	stored.Messages, err = encodeMessages(c.Messages[stored.Shared:])
	if err != nil {
		return err
	}
	stored.Tools, err = encodeTools(c.Tools)
	return err
}

// sharedWith counts the messages at the start of a fold's conversation that equal the task's messages in the same row.
func (r *rolloutRows) sharedWith(c *rollout.FoldConversation) int {
	for i, m := range r.described {
		if i == len(c.Messages) || m.Role != c.Messages[i].Role || m.Content != strings.Join(c.Contents[i], "") {
			return i
		}
	}
	return len(r.described)
}

// piece returns a text as a [FoldPiece]: a reference if a message of the quoted row has that content, and else the text
// itself.
func (r *rolloutRows) piece(text string) FoldPiece {
	if at := slices.IndexFunc(r.described, func(m rollout.Message) bool { return m.Content == text }); at >= 0 {
		return FoldPiece{Quote: new(at)}
	}
	return FoldPiece{Text: strings.ToValidUTF8(text, "\uFFFD")}
}

// WithFoldMessages returns the row of an accepted fold with Messages and Tools. rows are all rows of its rollout. If a
// row of the task ends with a fold in place, its messages then go on to the end of that fold. Any other row is returned
// as it is, and so is a fold of a release before 0.5.0.
func (s *Sample) WithFoldMessages(rows []*Sample) (*Sample, error) {
	if s.Info.Volatile == nil || s.Info.Volatile.Fold == nil {
		return s, nil
	}
	stored := s.Info.Volatile.Fold
	quoted, err := stored.quoted(s, rows)
	if err != nil {
		return nil, err
	}
	list, err := stored.conversation(quoted)
	if err != nil {
		return nil, fmt.Errorf("read info.volatile.fold of rollout %s, row %d: %w", s.RolloutID, s.Row, err)
	}
	out := *s
	if n := len(s.turnsOfMessages()); n < len(s.Info.Turns) {
		out.Info.Volatile = new(*s.Info.Volatile)
		out.Info.Volatile.Replies = slices.Concat(s.ReplyPositions(quoted)[:n], lastReplies(s.Info.Turns[n:], list))
	}
	out.Tools = stored.Tools
	out.Messages, err = encodeMessages(list)
	return &out, err
}

// quoted returns the messages of the row from which a stored fold quotes its texts, or nil if rows lacks that row.
func (f *FoldMessages) quoted(s *Sample, rows []*Sample) ([]rollout.Message, error) {
	if f.Shared > 0 {
		return s.Conversation()
	}
	if at := slices.IndexFunc(rows, func(s *Sample) bool { return s.Row == f.Row }); at >= 0 {
		return rows[at].Conversation()
	}
	return nil, nil
}

func (f *FoldMessages) conversation(quoted []rollout.Message) ([]rollout.Message, error) {
	list, err := decodeMessages(f.Messages)
	if err != nil {
		return nil, err
	}
	if len(list) != len(f.Contents) {
		return nil, fmt.Errorf("%d contents for %d messages", len(f.Contents), len(list))
	}
	if f.Shared < 0 || f.Shared > len(quoted) {
		return nil, fmt.Errorf("it shares %d messages with a row that has %d", f.Shared, len(quoted))
	}
	for i, pieces := range f.Contents {
		var content strings.Builder
		for _, piece := range pieces {
			if piece.Quote == nil {
				content.WriteString(piece.Text)
				continue
			}
			at := *piece.Quote
			if at < 0 || at >= len(quoted) {
				return nil, fmt.Errorf("row %d has no message %d", f.Row, at)
			}
			content.WriteString(quoted[at].Content)
		}
		list[i].Content = content.String()
	}
	return slices.Concat(quoted[:f.Shared], list), nil
}
