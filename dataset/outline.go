package dataset

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"unsafe"

	"github.com/tidwall/gjson"

	"focus/internal/task/taskfolder"
	"focus/internal/turn/outline"
	"focus/rollout"
)

// noteOutline stores the outline of a rollout's episode in its last row. taskRow has the columns of the task for the
// first rollout of a group, and is nil for the others.
func (r *rolloutRows) noteOutline(rows []builtRow, w *outline.Writer, taskRow json.RawMessage) (err error) {
	if w.Text == nil {
		return nil
	}
	form := &inRows{messages: r.messages, turns: map[*rollout.Turn]outline.Segment{}}
	for i, row := range rows {
		for k, t := range row.turns {
			form.turns[t] = outline.Segment{Row: i, Turn: k}
		}
	}
	o := w.Of(&r.end.State, form)
	o.Row = taskRow
	last := rows[len(rows)-1]
	if last.Info.AgentRewards != nil {
		o.Rewards = map[string]*float64{}
		for _, part := range r.end.State.Parts {
			o.Rewards[part.Name] = part.Value
		}
	}
	last.volatile().Outline, err = marshal(o)
	return err
}

// inRows is the [outline.Form] that stores an episode as references to the messages and turns in the rollout's rows.
type inRows struct {
	messages [][]rollout.Message
	turns    map[*rollout.Turn]outline.Segment
	// byText finds a message in the rows by its text. It is built on demand, because the last row mostly has all
	// messages in order.
	byText map[messageText]outline.Piece
}

type messageText struct{ content, reasoning, callID string }

func textOfMessage(m *rollout.Message) messageText {
	if len(m.ToolCalls) > 0 {
		return messageText{m.Content, m.Reasoning, m.ToolCalls[0].ID}
	}
	return messageText{m.Content, m.Reasoning, m.ToolCallID}
}

func (f *inRows) Segment(t *rollout.Turn) outline.Segment { return f.turns[t] }

func (f *inRows) Pieces(messages []rollout.Message) []outline.Piece {
	pieces := []outline.Piece{{Row: len(f.messages) - 1}}
	for i := range messages {
		last := &pieces[len(pieces)-1]
		if last.Message == nil && f.has(last.Row, last.End, &messages[i]) {
			last.End++
		} else {
			pieces = append(pieces, f.find(&messages[i]))
		}
	}
	if pieces[0].End == 0 {
		return pieces[1:]
	}
	return pieces
}

// find returns a reference to a message in the rollout's rows, or the message itself if no row has it.
func (f *inRows) find(m *rollout.Message) outline.Piece {
	if f.byText == nil {
		f.byText = map[messageText]outline.Piece{}
		for row, list := range f.messages {
			for at := range list {
				f.byText[textOfMessage(&list[at])] = outline.Piece{Row: row, Start: at, End: at + 1}
			}
		}
	}
	if p, found := f.byText[textOfMessage(m)]; found && f.has(p.Row, p.Start, m) {
		return p
	}
	return outline.Literal(*m)
}

// has reports whether the message at a position of a row would have the same JSON as m.
func (f *inRows) has(row, at int, m *rollout.Message) bool {
	if at >= len(f.messages[row]) {
		return false
	}
	own := &f.messages[row][at]
	sameCall := func(a, b rollout.ToolCall) bool {
		return a.ID == b.ID && a.Name == b.Name && bytes.Equal(a.Arguments, b.Arguments)
	}
	samePicture := func(a, b rollout.PlacedPicture) bool { return a.SHA256 == b.SHA256 && a.At == b.At }
	return own.Role == m.Role && own.Name == m.Name && textOfMessage(own) == textOfMessage(m) &&
		slices.EqualFunc(own.ToolCalls, m.ToolCalls, sameCall) && slices.EqualFunc(own.Pictures, m.Pictures, samePicture)
}

// longestColumn is the size in bytes up to which a column of a task is stored. The tests of a code task can have 100 MB.
const longestColumn = 64 << 10

// pictureStarts are the ways in which a JSON string with an image begins: a data URL, or the first bytes of PNG, JPEG,
// GIF and WebP in base64.
var pictureStarts = []string{`"data:image`, `"iVBORw0KGg`, `"/9j/`, `"\/9j\/`, `"R0lGOD`, `"UklGR`}

// storedColumns returns the row of a task without large columns, pictures and the files of a task folder. It is nil
// for a task that has only its Meta.
func storedColumns(t *rollout.Task) json.RawMessage {
	if len(t.Row) == 0 || t.Row[0] != '{' {
		return nil
	}
	limit := longestColumn
	for _, m := range t.Messages {
		limit += len(`\u0000`) * len(m.Content) // raise the limit so that the prompt always fits, even if each byte is escaped
	}
	var members []string
	for name, value := range gjson.Parse(unsafe.String(&t.Row[0], len(t.Row))).ForEach { // ParseBytes would copy the row
		if len(value.Raw) <= limit && name.Str != taskfolder.Column && isStorable(value.Raw) {
			members = append(members, name.Raw+":"+value.Raw)
		}
	}
	return json.RawMessage(strings.ToValidUTF8("{"+strings.Join(members, ",")+"}", "\uFFFD"))
}

func isStorable(value string) bool {
	hasPicture := slices.ContainsFunc(pictureStarts, func(start string) bool { return strings.Contains(value, start) })
	return !hasPicture && !tooDeep([]byte(value)) && gjson.Valid(value)
}
