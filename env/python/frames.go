package python

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/goccy/go-json"

	"focus/internal/text/pyjson"
	"focus/internal/turn/content"
	"focus/rollout"
)

// frame is a request to a worker; wire.md describes the fields. Host adds the id.
type frame struct {
	Op    string  `json:"op"`
	Limit float64 `json:"limit"`
	// CPU is set only if Limit is a safety limit.
	CPU float64 `json:"cpu,omitempty"`
	Fn  string  `json:"fn,omitempty"`

	Threads bool `json:"threads,omitempty"`
	Timed   bool `json:"timed,omitempty"`

	ListedTypes []string `json:"listed_types,omitempty"`

	Kind       string            `json:"kind,omitempty"`
	Path       string            `json:"path,omitempty"`
	Name       string            `json:"name,omitempty"`
	Convention string            `json:"convention,omitempty"`
	Args       map[string]any    `json:"args,omitempty"`
	Versions   map[string]string `json:"versions,omitempty"`
	Owner      *owner            `json:"owner,omitempty"`
	Inputs     bool              `json:"inputs,omitempty"`
	Watch      bool              `json:"watch,omitempty"`
	Trainer    json.RawMessage   `json:"trainer,omitempty"`

	Samples  []sample `json:"samples,omitempty"`
	Sessions []string `json:"sessions,omitempty"`
	Step     int      `json:"step,omitempty"`
	Form     string   `json:"form,omitempty"`

	// Modules and Input are those of a [Method].
	Modules map[string]string `json:"modules,omitempty"`
	Input   json.RawMessage   `json:"input,omitempty"`

	// Origin is that of the task whose row the frame has; see [Host.origin].
	Origin string `json:"origin,omitempty"`

	Later uint64 `json:"later,omitempty"`

	Offset int `json:"offset"`
	Count  int `json:"count"`

	Session  string            `json:"s,omitempty"`
	To       string            `json:"to,omitempty"`
	Keep     bool              `json:"keep,omitempty"`
	Whole    bool              `json:"whole,omitempty"`
	Row      json.RawMessage   `json:"row,omitempty"`
	Messages []rollout.Message `json:"messages,omitempty"`
	Seed     int64             `json:"seed"`
	Text     *string           `json:"text,omitempty"`
	Call     *toolCall         `json:"call,omitempty"`

	// Tools are those of the task, for a class that runs them.
	Tools []rollout.ToolSchema `json:"tools,omitempty"`

	// Absent has the columns that are null in Row because only other rows have them. Empty and Cells are those of
	// [rollout.Original].
	Absent []string `json:"absent,omitempty"`
	Empty  []string `json:"empty,omitempty"`
	Cells  bool     `json:"cells,omitempty"`

	// Parts has the content of each of Messages that has pictures, by its index. [frame.call] sets it.
	Parts map[int][]content.Part `json:"parts,omitempty"`
	// Files has the bytes of the pictures that Samples name, by their hashes.
	Files map[string][]byte `json:"files,omitempty"`
}

// sample is a rollout that a reward scores.
type sample struct {
	Prompt      []rollout.Message            `json:"prompt"`
	Completion  []rollout.Message            `json:"completion"`
	Text        string                       `json:"text"`
	Episode     *episode                     `json:"episode,omitempty"`
	Around      []string                     `json:"around,omitempty"`
	Chosen      *string                      `json:"chosen,omitempty"`
	Replies     []sampledReply               `json:"replies,omitempty"`
	Notes       *[]string                    `json:"notes,omitempty"`
	TurnAgents  []string                     `json:"turn_agents,omitempty"`
	Tools       bool                         `json:"tools,omitempty"`
	Output      *string                      `json:"output,omitempty"`
	Agents      map[string][]rollout.Message `json:"agents,omitzero"`
	Pictures    *[]string                    `json:"pictures,omitempty"`
	RowPictures string                       `json:"row_pictures,omitempty"`
	Single      bool                         `json:"single,omitempty"`
	MultiTurn   bool                         `json:"multi_turn,omitempty"`
	FirstTurn   int                          `json:"first_turn,omitempty"`
	Truncated   bool                         `json:"truncated,omitempty"`
	Rendered    []string                     `json:"rendered,omitempty"`
	TruthColumn string                       `json:"truth_column,omitempty"`
	Origin      string                       `json:"origin,omitempty"`
	PromptIDs   []rollout.TokenID            `json:"prompt_ids,omitempty"`
	IDs         []rollout.TokenID            `json:"ids,omitempty"`
	Row         json.RawMessage              `json:"row"`
	Absent      []string                     `json:"absent,omitempty"`
	Empty       []string                     `json:"empty,omitempty"`
	Cells       bool                         `json:"cells,omitempty"`
	Truth       json.RawMessage              `json:"truth"`
	Seed        int64                        `json:"seed"`
}

// setText sets Text, or Around if the text has the reasoning and then the content of the only message. So
// a long reply is sent once.
func (s *sample) setText(text string) {
	s.Text = text
	if len(s.Completion) != 1 {
		return
	}
	var around []string
	for _, part := range []string{s.Completion[0].Reasoning, s.Completion[0].Content} {
		// A part that is not UTF-8 can match a half of a character, and JSON would replace both halves.
		at := strings.Index(text, part)
		if at < 0 || !utf8.ValidString(part) {
			return
		}
		around = append(around, text[:at])
		text = text[at+len(part):]
	}
	s.Text, s.Around = "", append(around, text)
}

type toolCall struct {
	Name      string          `json:"name"`
	Arguments json.RawMessage `json:"arguments"`
}

// whole joins replies that were sampled in segments.
func whole(in []rollout.Message) []rollout.Message {
	out := make([]rollout.Message, len(in))
	for i, m := range in {
		out[i] = m.Whole()
	}
	return out
}

// columns returns the row of a task. A task that an environment of focus made has no row, so
// it gets what describes the task instead.
func columns(t rollout.Task) json.RawMessage {
	for _, row := range []json.RawMessage{t.Row, t.Meta} {
		if len(row) > 0 && row[0] == '{' {
			return row
		}
	}
	return json.RawMessage("{}")
}

// truth returns the truth of a task; null if it has none.
func truth(t rollout.Task) json.RawMessage {
	if len(t.Truth) == 0 {
		return json.RawMessage("null")
	}
	return t.OriginalTruth()
}

// call returns the call that sends f. The text what names it in errors.
func (f frame) call(limit time.Duration, what string) (*call, error) {
	f.Limit = limit.Seconds()
	f.Args = pyjson.KeepFloatsIn(f.Args)
	if err := f.loadPictures(); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	body, err := json.MarshalWithOption(f, json.DisableHTMLEscape())
	if err != nil {
		return nil, fmt.Errorf("%s: write the request to the Python worker: %w", what, err)
	}
	return &call{body: body, limit: limit, what: what}, nil
}
