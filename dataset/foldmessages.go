package dataset

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// FoldMessages is the conversation of an accepted fold. Read it with [Sample.WithFoldMessages]. It is not in the
// column `messages`, because that would change the digest and store most of a rollout's text twice.
type FoldMessages struct {
	// Messages and Tools are like those columns, but each content is empty.
	Messages json.RawMessage `json:"messages"`
	Tools    json.RawMessage `json:"tools,omitempty"`
	// Contents has the pieces of each content.
	Contents [][]FoldPiece `json:"contents"`
	// Row is the row of the same rollout whose messages are quoted.
	Row int32 `json:"row"`
}

// FoldPiece is a text, or the content of the message at the position Quote.
type FoldPiece struct {
	Text  string `json:"text,omitempty"`
	Quote *int   `json:"quote,omitempty"`
}

// describeFold stores the conversation of a fold. It refers to the last row with messages.
func (r *rolloutRows) describeFold(s *Sample, turns []*rollout.Turn) (err error) {
	c := turns[len(turns)-1].Fold
	stored := &FoldMessages{Row: r.describedRow}
	for _, pieces := range c.Contents {
		content := make([]FoldPiece, len(pieces))
		for i, text := range pieces {
			content[i] = r.piece(text)
		}
		stored.Contents = append(stored.Contents, content)
	}
	s.volatile().Fold = stored
	s.noteReplies(turns, c.Messages)
	stored.Messages, err = encodeMessages(c.Messages)
	if err != nil {
		return err
	}
	stored.Tools, err = encodeTools(c.Tools)
	return err
}

// piece returns a text as an entry of [FoldMessages].Contents.
func (r *rolloutRows) piece(text string) FoldPiece {
	if at := slices.IndexFunc(r.described, func(m rollout.Message) bool { return m.Content == text }); at >= 0 {
		return FoldPiece{Quote: new(at)}
	}
	return FoldPiece{Text: strings.ToValidUTF8(text, "\uFFFD")}
}

// WithFoldMessages returns the row of an accepted fold with Messages and Tools. rows are those of its rollout.
// Any other row is returned as it is, and so is a fold of a release before 0.5.0.
func (s *Sample) WithFoldMessages(rows []*Sample) (*Sample, error) {
	if s.Info.Volatile == nil || s.Info.Volatile.Fold == nil {
		return s, nil
	}
	stored := s.Info.Volatile.Fold
	list, err := stored.conversation(rows)
	if err != nil {
		return nil, fmt.Errorf("read info.volatile.fold of rollout %s, row %d: %w", s.RolloutID, s.Row, err)
	}
	out := *s
	out.Tools = stored.Tools
	out.Messages, err = encodeMessages(list)
	return &out, err
}

func (f *FoldMessages) conversation(rows []*Sample) ([]rollout.Message, error) {
	list, err := decodeMessages(f.Messages)
	if err != nil {
		return nil, err
	}
	if len(list) != len(f.Contents) {
		return nil, fmt.Errorf("%d contents for %d messages", len(f.Contents), len(list))
	}
	var quoted []rollout.Message
	if at := slices.IndexFunc(rows, func(s *Sample) bool { return s.Row == f.Row }); at >= 0 {
		quoted, err = rows[at].Conversation()
		if err != nil {
			return nil, err
		}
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
	return list, nil
}
