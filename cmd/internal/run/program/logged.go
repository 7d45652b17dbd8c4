package program

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"focus/internal/replies"
	"focus/rollout"
)

// loggedState is a whole rollout in the log. The state of a program cannot be logged, so it never goes on in the middle.
// The names of the fields in this file are a stored format.
type loggedState struct {
	// State has no task, messages or turns.
	State          rollout.State
	Seed, Messages []wholeMessage
	// Turns has those after [lineage].From.
	Turns []loggedTurn
	After string          `json:",omitempty"`
	Notes json.RawMessage `json:",omitempty"`
}

// lineage places a whole rollout in its tree. The zero value is a rollout from the root.
type lineage struct {
	// From is the checkpoint that it continues. After names the very play that has led there.
	From  rollout.State
	After string
	// Notes points to what the player keeps for branches of the rollout.
	Notes any
}

// last returns the turn before the rollout's own.
func (l lineage) last() *rollout.Turn { return cmp.Or(l.From.Last(), &rollout.Turn{}) }

// loggedTurn has the ids, messages and tools of a turn as far as they differ from those of the turn before.
// Its other fields replace those of Turn that JSON would change or cannot read.
type loggedTurn struct {
	Turn                      rollout.Turn
	SharedIDs, SharedMessages int
	IDs                       []rollout.TokenID
	// Pictures has the spans in IDs, by their positions in the whole context.
	Pictures             []rollout.PictureSpan `json:",omitempty"`
	Messages             []wholeMessage
	SameTools            bool
	Parameters, Attempts [][]byte
	// Earlier is the position of that turn, from 1.
	Earlier int
	Text    *rollout.Text    `json:",omitempty"`
	Invalid *rollout.Invalid `json:",omitempty"`
	Calls   *wholeMessage    `json:",omitempty"`
}

type wholeMessage struct {
	rollout.Message
	Arguments [][]byte          `json:"arguments,omitempty"`
	IDs       []rollout.TokenID `json:"ids,omitzero"`
}

func packMessages(all ...rollout.Message) (out []wholeMessage) {
	for _, m := range all {
		w := wholeMessage{Message: m, IDs: m.Sampled}
		w.ToolCalls = slices.Clone(m.ToolCalls)
		for i, c := range m.ToolCalls {
			w.Arguments = append(w.Arguments, c.Arguments)
			w.ToolCalls[i].Arguments = nil
		}
		out = append(out, w)
	}
	return out
}

func unpackMessages(all ...wholeMessage) (out []rollout.Message) {
	for _, w := range all {
		for i := range w.ToolCalls {
			w.ToolCalls[i].Arguments = w.Arguments[i]
		}
		w.Sampled = w.IDs
		out = append(out, w.Message)
	}
	return out
}

// logRollout writes a rollout that has ended to the log, which may be nil.
func logRollout(log *replies.Answers, s rollout.State, l lineage) error {
	if log == nil {
		return nil
	}
	p := loggedState{State: s, After: l.After, Seed: packMessages(s.Seed...), Messages: packMessages(s.Messages.AppendTo(nil)...)}
	p.State.Task, p.State.Seed = rollout.Task{}, nil
	turns := slices.Collect(s.Turns())
	before := l.last()
	for _, t := range turns[l.From.Len():] {
		packed := packTurn(t, before)
		packed.Earlier = 1 + slices.Index(turns, t.Earlier)
		p.Turns = append(p.Turns, packed)
		before = t
	}
	notes, err := json.Marshal(l.Notes)
	if err != nil {
		return nil //nolint:nilerr // it is played again then
	}
	p.Notes = notes
	if err := storePictures(log, p); err != nil {
		return err
	}
	log.Put(log.RolloutKey(), p)
	return nil
}

func packTurn(t, before *rollout.Turn) loggedTurn {
	p := loggedTurn{Turn: *t}
	if t.Context.HasPrefix(before.Context) {
		p.SharedIDs = before.Context.Len()
	}
	p.IDs = t.Context.From(p.SharedIDs)
	p.Pictures = t.Context.Pictures(p.SharedIDs)
	p.Turn.Earlier = nil
	p.Turn.Attempts = slices.Clone(t.Attempts)
	for i, a := range t.Attempts {
		p.Attempts = append(p.Attempts, a.Call.Arguments)
		p.Turn.Attempts[i].Call.Arguments = nil
	}
	if c := t.Conversation; c != nil {
		if b := before.Conversation; b != nil {
			p.SameTools = reflect.DeepEqual(b.Tools, c.Tools)
			if n := b.Messages.Len(); n <= c.Messages.Len() && c.Messages.Shares(b.Messages, n) {
				p.SharedMessages = n
			}
		}
		p.Messages = packMessages(c.Messages.From(p.SharedMessages)...)
		p.Turn.Conversation = new(*c)
		p.Turn.Conversation.Tools = nil
		if !p.SameTools {
			for _, tool := range c.Tools {
				p.Parameters = append(p.Parameters, tool.Parameters)
				tool.Parameters = nil
				p.Turn.Conversation.Tools = append(p.Turn.Conversation.Tools, tool)
			}
		}
	}
	if t.Transition == nil {
		return p
	}
	switch a := t.Transition.Action.(type) {
	case rollout.Text:
		p.Text = &a
	case rollout.Invalid:
		p.Invalid = &a
	case rollout.Calls:
		p.Calls = &packMessages(rollout.Message{Content: a.Content, ToolCalls: a.Calls})[0]
	}
	p.Turn.Transition = new(*t.Transition)
	p.Turn.Transition.Action = nil
	return p
}

// loggedRollout returns the rollout that [logRollout] has written with the same lineage, and reads its notes.
// Its replies count as replayed.
func loggedRollout(log *replies.Answers, task rollout.Task, l lineage) (s rollout.State, ok bool) {
	var p loggedState
	if !log.Get(log.RolloutKey(), &p) || p.After != l.After {
		return s, false
	}
	if l.Notes != nil && p.Notes != nil && json.Unmarshal(p.Notes, l.Notes) != nil {
		return s, false
	}
	if !p.attachPictures(log) {
		return s, false
	}
	turns := slices.Collect(l.From.Turns())
	for i := range p.Turns {
		turns = append(turns, &p.Turns[i].Turn)
	}
	s = p.State.WithTurn(turns[:l.From.Len()]...)
	before := l.last()
	s.Task = task
	s.Seed = unpackMessages(p.Seed...)
	s.Messages = s.Messages.Append(unpackMessages(p.Messages...)...)
	for i := range p.Turns {
		t := p.Turns[i].unpack(before)
		if at := p.Turns[i].Earlier; at > 0 {
			t.Earlier = turns[at-1]
		}
		log.CountReplayed(t)
		s = s.WithTurn(t)
		before = t
	}
	return s, true
}

// pictures returns each place at which the rollout names a picture.
func (p *loggedState) pictures() (all []*rollout.Picture) {
	lists := [][]wholeMessage{p.Seed, p.Messages}
	for _, t := range p.Turns {
		lists = append(lists, t.Messages)
		for i := range t.Pictures {
			all = append(all, &t.Pictures[i].Picture)
		}
	}
	for _, m := range slices.Concat(lists...) {
		for i := range m.Pictures {
			all = append(all, &m.Pictures[i].Picture)
		}
	}
	return all
}

// attachPictures gives each picture its bytes. It reports false if one is lost, and the rollout must be played again.
func (p *loggedState) attachPictures(log *replies.Answers) bool {
	// Attach reads the file, and a rollout names each picture several times.
	files := map[string]rollout.PictureFile{}
	for _, picture := range p.pictures() {
		if files[picture.SHA256] == nil {
			if !log.Attach(picture) {
				return false
			}
			files[picture.SHA256] = picture.File
		}
		picture.File = files[picture.SHA256]
	}
	return true
}

func (p *loggedTurn) unpack(before *rollout.Turn) *rollout.Turn {
	t := &p.Turn
	t.Context = before.Context.Truncate(p.SharedIDs)
	done := 0
	for _, span := range p.Pictures {
		start, end := span.Start-p.SharedIDs, span.End-p.SharedIDs
		t.Context = t.Context.Append(p.IDs[done:start]...).AppendPicture(span.Picture, span.Mark, p.IDs[start:end])
		done = end
	}
	t.Context = t.Context.Append(p.IDs[done:]...)
	for i := range t.Attempts {
		t.Attempts[i].Call.Arguments = p.Attempts[i]
	}
	if c := t.Conversation; c != nil {
		for i := range c.Tools {
			c.Tools[i].Parameters = p.Parameters[i]
		}
		if p.SameTools {
			c.Tools = before.Conversation.Tools
		}
		if p.SharedMessages > 0 {
			c.Messages = before.Conversation.Messages
		}
		c.Messages = c.Messages.Append(unpackMessages(p.Messages...)...)
	}
	switch {
	case p.Text != nil:
		t.Transition.Action = *p.Text
	case p.Invalid != nil:
		t.Transition.Action = *p.Invalid
	case p.Calls != nil:
		m := unpackMessages(*p.Calls)[0]
		t.Transition.Action = rollout.Calls{Content: m.Content, Calls: m.ToolCalls}
	}
	p.IDs, p.Messages = nil, nil
	return t
}
