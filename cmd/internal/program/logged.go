package program

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"focus/internal/resume/replies"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// loggedState is a finished rollout as the run's log stores it. Only whole rollouts are logged, because a program
// cannot be resumed in the middle. The names of the fields in this file are a stored format.
type loggedState struct {
	// State is the final state without its task, messages and turns.
	State          rollout.State
	Seed, Messages []loggedMessage
	// Turns has the turns that follow the checkpoint [lineage].From.
	Turns []loggedTurn
	// Rewrites are those of the context manager. Discarded has the positions of the turns of [foldnotes.Discarded].
	Rewrites  []rollout.Rewrite `json:",omitempty"`
	Discarded []int             `json:",omitempty"`
	After     string            `json:",omitempty"`
	Notes     json.RawMessage   `json:",omitempty"`
}

// lineage is the place of a rollout in its tree. The zero value is a rollout from the root.
type lineage struct {
	// From is the checkpoint that the rollout continues. After names the run of the parent's program that has led
	// there, and the branch point in it.
	From  rollout.State
	After string
	// Notes points to the [branchRecord] that is logged with the rollout. It may be nil.
	Notes any
}

// last returns the last turn before the rollout's own turns. At the root, that is an empty turn.
func (l lineage) last() *rollout.Turn { return cmp.Or(l.From.Last(), &rollout.Turn{}) }

// loggedTurn is a turn as the log stores it. It has only the token ids, messages and tools that differ from the turn
// before. Its other fields replace the fields of Turn that JSON would change or cannot read back.
type loggedTurn struct {
	Turn                      rollout.Turn
	SharedIDs, SharedMessages int
	IDs                       []rollout.TokenID
	// Pictures has the pictures among IDs. Their positions count from the start of the whole context.
	Pictures             []rollout.PictureSpan `json:",omitempty"`
	Messages             []loggedMessage
	SameTools            bool
	Parameters, Attempts [][]byte
	// Earlier is the position of [rollout.Turn].Earlier among the rollout's turns, from 1. It is 0 if there is no such
	// turn.
	Earlier int
	Text    *rollout.Text    `json:",omitempty"`
	Invalid *rollout.Invalid `json:",omitempty"`
	Calls   *loggedMessage   `json:",omitempty"`
	// Shown has the messages of [rollout.Conversation].Shown after the first SharedShown. Fold is set if a context manager
	// has asked for the turn.
	SharedShown int             `json:",omitempty"`
	Shown       []loggedMessage `json:",omitempty"`
	Fold        *loggedFold     `json:",omitempty"`
}

// loggedMessage is a message as the log stores it. It adds the sampled token ids, and has the arguments of tool calls
// as bytes, because JSON would change or refuse them.
type loggedMessage struct {
	rollout.Message
	Arguments [][]byte          `json:"arguments,omitempty"`
	IDs       []rollout.TokenID `json:"ids,omitzero"`
	IsSummary bool              `json:"summary,omitempty"`
	IsMasked  bool              `json:"masked,omitempty"`
}

func packMessages(all ...rollout.Message) (out []loggedMessage) {
	for _, m := range all {
		w := loggedMessage{Message: m, IDs: m.Sampled, IsSummary: m.Summary, IsMasked: m.Masked}
		w.ToolCalls = slices.Clone(m.ToolCalls)
		for i, c := range m.ToolCalls {
			w.Arguments = append(w.Arguments, c.Arguments)
			w.ToolCalls[i].Arguments = nil
		}
		out = append(out, w)
	}
	return out
}

func unpackMessages(all ...loggedMessage) (out []rollout.Message) {
	for _, w := range all {
		for i := range w.ToolCalls {
			w.ToolCalls[i].Arguments = w.Arguments[i]
		}
		w.Sampled = w.IDs
		w.Summary = w.IsSummary
		w.Masked = w.IsMasked
		out = append(out, w.Message)
	}
	return out
}

// logRollout writes a rollout that has ended to the log, which may be nil.
func logRollout(log *replies.Answers, s rollout.State, l lineage) error {
	if log == nil {
		return nil
	}
	if err := log.Check(); err != nil {
		return err
	}
	p := loggedState{State: s, After: l.After, Seed: packMessages(s.Seed...), Messages: packMessages(s.Messages.AppendTo(nil)...)}
	p.State.Task, p.State.Seed = rollout.Task{}, nil
	turns := slices.Collect(s.Turns())
	before := l.last()
	for _, t := range turns[l.From.Len():] {
		packed := packTurn(t, before)
		if t.Earlier != nil {
			packed.Earlier = 1 + slices.Index(turns, t.Earlier)
		}
		p.Turns = append(p.Turns, packed)
		before = baseAfter(before, t)
	}
	p.Rewrites = s.Rewrites.From(0)
	for _, t := range foldnotes.Discarded(&s).From(0) {
		p.Discarded = append(p.Discarded, slices.Index(turns, t))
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

// sharedMessages returns the length of an earlier list if a list continues it, and else 0.
func sharedMessages(list, earlier rollout.List[rollout.Message]) int {
	if n := earlier.Len(); n <= list.Len() && list.Shares(earlier, n) {
		return n
	}
	return 0
}

// packTurn returns a turn as the log stores it, without what it shares with the turn before.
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
			p.SharedMessages = sharedMessages(c.Messages, b.Messages)
			p.SharedShown = sharedMessages(c.Shown, b.Shown)
		}
		p.Messages = packMessages(c.Messages.From(p.SharedMessages)...)
		p.Shown = packMessages(c.Shown.From(p.SharedShown)...)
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
	p.packFold()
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

// loggedRollout returns the rollout that [logRollout] has written with the same lineage, and reads its record into
// l.Notes. Its replies are counted as read from the log.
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
	s = p.State
	s.Rewrites = s.Rewrites.Append(p.Rewrites...)
	for _, t := range turns[:l.From.Len()] {
		s = p.withTurn(s, t)
	}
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
		s = p.withTurn(s, t)
		before = baseAfter(before, t)
	}
	return s, true
}

// pictures returns a pointer to each mention of a picture in the logged rollout.
func (p *loggedState) pictures() (all []*rollout.Picture) {
	lists := [][]loggedMessage{p.Seed, p.Messages}
	for _, t := range p.Turns {
		lists = append(lists, t.Messages, t.Shown)
		if t.Fold != nil {
			lists = append(lists, t.Fold.Messages)
		}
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

// unpack returns the turn that [packTurn] has packed. before is the turn before it, already unpacked.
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
		if p.SharedShown > 0 {
			c.Shown = before.Conversation.Shown
		}
		c.Shown = c.Shown.Append(unpackMessages(p.Shown...)...)
	}
	p.unpackFold()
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
