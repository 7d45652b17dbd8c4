// Package outline writes a [rollout.Episode] as the JSON from which Python makes its type Episode. A reward gets it
// with all messages and logprobs. A run stores it with references to its rows in their place, and an estimator gets it
// with references to the tables of its group. So all read the same.
// focus_rollouts/_episodes.py is the reader.
package outline

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"focus/rollout"
)

// Outline is an episode. Its JSON leaves out what is zero.
type Outline struct {
	// Messages has the main conversation, and then the Aside messages of the replies outside it.
	Messages []Piece `json:"messages"`
	Aside    int     `json:"aside,omitempty"`
	// Prompt counts the messages before the first sampled reply.
	Prompt int `json:"prompt,omitempty"`
	// Answer is the position of the last reply, or -1.
	Answer int      `json:"answer"`
	Turns  []Turn   `json:"turns,omitempty"`
	Notes  []string `json:"notes,omitempty"`
	Folds  int      `json:"folds,omitempty"`
	Length
	// Rewards has the rewards of the whole rollout, if its rows have the rewards of their agents.
	Rewards map[string]*float64 `json:"rewards,omitempty"`
	// Row has the columns of the task. A run stores it once in each group.
	Row json.RawMessage `json:"row,omitempty"`
}

// Ended is an outline with the end of its rollout, which a run has in its columns.
type Ended struct {
	Outline *Outline           `json:"outline"`
	Stop    rollout.StopReason `json:"stop"`
	Output  *string            `json:"output,omitempty"`
}

// EndOf adds the end of s to its outline.
func EndOf(s *rollout.State, o *Outline) Ended { return Ended{o, s.Reason(), s.Output} }

// Piece is a Message, or else the messages of a Row of the rollout from Start to before End.
type Piece struct {
	Message *rollout.Message `json:"message,omitempty"`
	Row     int              `json:"row,omitempty"`
	Start   int              `json:"start,omitempty"`
	End     int              `json:"end,omitempty"`
}

// Turn is a whole reply.
type Turn struct {
	// At is the position of its message, which its Observations follow.
	At           int    `json:"at"`
	Observations int    `json:"observations,omitempty"`
	Agent        string `json:"agent,omitempty"`
	Delegated    bool   `json:"delegated,omitempty"`
	// Kind is empty for a reply to the task.
	Kind rollout.Tag `json:"kind,omitempty"`
	// Text has the sampled text. If it has three texts, they stand around the reasoning and the content of the
	// message. If it has none, the content is the text.
	Text     []string  `json:"text,omitempty"`
	Given    string    `json:"given,omitempty"`
	Reward   float64   `json:"reward,omitempty"`
	Segments []Segment `json:"segments,omitempty"`
}

// Segment is the part of a reply that one request has sampled.
type Segment struct {
	// Characters is its share of the turn's text. Text is set instead if the texts of the segments do not add up to
	// that, because one ends inside a character. The only segment of a turn has neither.
	Characters int     `json:"characters,omitempty"`
	Text       *string `json:"text,omitempty"`
	// Row and Turn are its place in a run, which has the tokens and logprobs.
	Row  int `json:"row,omitempty"`
	Turn int `json:"turn,omitempty"`
	// PromptTokens, Tokens and Logprobs are for a reward or an estimator.
	PromptTokens int    `json:"prompt_tokens,omitempty"`
	Tokens       int    `json:"tokens,omitempty"`
	Logprobs     []byte `json:"logprobs,omitempty"`
	NoLogprobs   bool   `json:"no_logprobs,omitempty"`
}

// Decoder returns the text of ids without special tokens.
type Decoder = func([]rollout.TokenID) string

// Writer makes the outlines of rollouts. It decodes a turn only once, however many of them share it.
type Writer struct {
	Text  Decoder
	texts map[*rollout.Turn]string
}

// Form says how an outline has its messages and tokens.
type Form interface {
	Pieces(messages []rollout.Message) []Piece
	Segment(t *rollout.Turn) Segment
}

// Whole is the [Form] that refers to nothing.
type Whole struct{}

// Pieces returns one piece for each message.
func (Whole) Pieces(messages []rollout.Message) []Piece {
	pieces := make([]Piece, len(messages))
	for i, m := range messages {
		pieces[i] = Literal(m)
	}
	return pieces
}

// Segment returns a segment with its logprobs.
func (Whole) Segment(t *rollout.Turn) Segment {
	return Segment{PromptTokens: t.PrefixLen, Tokens: sampled(t), Logprobs: Packed(t.Logprobs)}
}

// Literal returns a piece that has a message. Arguments become texts, because they need not be JSON.
func Literal(m rollout.Message) Piece {
	m.ToolCalls = slices.Clone(m.ToolCalls)
	for i, c := range m.ToolCalls {
		m.ToolCalls[i].Arguments, _ = json.Marshal(string(c.Arguments)) // a text can always be written
	}
	return Piece{Message: &m}
}

// Of returns the outline of a rollout.
func (w *Writer) Of(s *rollout.State, form Form) *Outline {
	episode := s.Episode()
	return w.OfReplies(s, Main(s, episode), episode.Replies, form)
}

// OfReplies returns an outline whose turns are the given replies. An estimator gets those that can be trained.
func (w *Writer) OfReplies(s *rollout.State, main rollout.Episode, replies []rollout.Reply, form Form) *Outline {
	messages := slices.Concat(main.Prompt, Completion(main))
	inMain := len(messages)
	o := &Outline{Prompt: PromptLen(main), Answer: answerAt(main), Notes: Notes(s, main), Folds: Folds(s)}
	o.Length = LengthOf(s)
	places := map[*rollout.Turn]int{}
	for at, r := range positions(main) {
		places[r.Turns[0]] = at
	}
	o.Turns = make([]Turn, len(replies))
	for i := range replies {
		r := &replies[i]
		at, found := places[r.Turns[0]]
		if !found {
			at = len(messages)
			messages = append(messages, r.Message)
			messages = append(messages, r.Observations...)
		}
		o.Turns[i] = w.turn(r, &messages[at], form)
		o.Turns[i].At = at
	}
	o.Aside = len(messages) - inMain
	o.Messages = form.Pieces(messages)
	return o
}

func (w *Writer) turn(r *rollout.Reply, message *rollout.Message, form Form) Turn {
	out := Turn{Observations: len(r.Observations), Agent: r.Agent, Given: Given(r, w.Text)}
	out.Delegated = r.Turns[0].Kind() == rollout.SubAgentAction
	if tag := r.Turns[0].Tag; tag != rollout.TagTask && !out.Delegated {
		out.Kind = tag
	}
	for _, t := range r.Turns {
		out.Reward += stepReward(t)
	}
	if r.At < 0 {
		out.Text = []string{""}
		return out
	}
	for _, t := range r.Turns {
		segment := form.Segment(t)
		segment.NoLogprobs = !HasLogprobs(t)
		out.Segments = append(out.Segments, segment)
	}
	out.Text = around(w.divide(r.Turns, out.Segments), message)
	return out
}

// divide returns the text of a reply, and gives each of several segments its part.
func (w *Writer) divide(turns []*rollout.Turn, segments []Segment) string {
	if len(turns) == 1 {
		return w.TextOf(turns[0])
	}
	var ids []rollout.TokenID
	parts := make([]string, len(turns))
	isValid := true
	for i, t := range turns {
		ids = append(ids, t.Sampled()...)
		parts[i] = w.TextOf(t)
		isValid = isValid && utf8.ValidString(parts[i])
	}
	text := w.Text(ids)
	addsUp := isValid && strings.Join(parts, "") == text
	for i := range parts {
		if addsUp {
			segments[i].Characters = utf8.RuneCountInString(parts[i])
		} else {
			segments[i].Text = &parts[i]
		}
	}
	return text
}

// TextOf returns what the policy has sampled in t.
func (w *Writer) TextOf(t *rollout.Turn) string {
	if text, known := w.texts[t]; known {
		return text
	}
	if w.texts == nil {
		w.texts = map[*rollout.Turn]string{}
	}
	w.texts[t] = w.Text(t.Sampled())
	return w.texts[t]
}

// around returns [Turn].Text.
func around(text string, m *rollout.Message) []string {
	if text == m.Content {
		return nil
	}
	before, rest, hasReasoning := strings.Cut(text, m.Reasoning)
	between, after, hasContent := strings.Cut(rest, m.Content)
	// A part that is not UTF-8 can match a half of a character, and JSON would replace both halves.
	if !hasReasoning || !hasContent || !utf8.ValidString(m.Reasoning) || !utf8.ValidString(m.Content) {
		return []string{text}
	}
	return []string{before, between, after}
}
